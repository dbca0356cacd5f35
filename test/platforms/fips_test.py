"""Runs a cluster with TLS and auth on Debian 13's OpenSSL with only its FIPS provider.

Usage: fips_test.py TROUPE TROUPECTL
"""

import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import chroot
import program_image
from auth_client import Caller, jwt_flag, password_of
from pki import Authority
from server_process import founding

PROGRAMS = [pathlib.Path(each).resolve() for each in sys.argv[1:3]]
CONFIG = """openssl_conf = init
config_diagnostics = 1
.include {directory}/fipsmodule.cnf
[init]
providers = providers
alg_section = algorithms
[providers]
fips = fips_sect
base = base
[base]
activate = 1
[algorithms]
default_properties = fips=yes
"""


class Fips(unittest.TestCase):
    def setUp(self):
        """Takes the libraries from a chroot, and runs this machine's programs with its loader."""
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        system = chroot.Chroot.create(self.directory / "root", "trixie")
        system.install("openssl", "openssl-provider-fips")
        system.run("openssl", "fipsinstall", "-module", next(system.root.glob("usr/lib/*/ossl-modules/fips.so"))
                   .relative_to(system.root), "-out", "/fipsmodule.cnf")
        config = system.write("/fips.cnf", CONFIG.format(directory=system.root))
        libraries = next(system.root.glob("usr/lib/*/libssl.so.3")).parent
        program_image.copy_runtime(PROGRAMS[0], libraries)
        self.launcher = [shutil.which("env"), f"OPENSSL_CONF={config}", f"OPENSSL_MODULES={libraries}/ossl-modules",
                         str(next(libraries.glob("ld-linux*"))), "--library-path", str(libraries)]
        keygen = [*self.launcher, system.path("/usr/bin/openssl"), "genpkey", "-algorithm"]
        chroot.run(*keygen, "RSA")
        self.assertNotEqual(subprocess.run([*keygen, "X25519"], capture_output=True).returncode, 0)

    def test_members_and_troupectl_use_the_groups_that_exist(self):
        authority = Authority(self.directory / "pki")
        members = founding(3, [*self.launcher, str(PROGRAMS[0])], self.directory, [jwt_flag(self.directory)],
                           authority=authority)
        with members, Caller(members[0]) as caller:
            caller.enable_auth().call("KV/Put", key=b"key", value=b"value")
            ctl = [*self.launcher, PROGRAMS[1], f"--endpoints={members[1].url}", *members[1].tls.ctl_flags(),
                   f"--user=root:{password_of('root')}"]
            self.assertEqual(chroot.run(*ctl, "get", "key").split(), ["key", "value"])
            self.assertRegex(chroot.run(*ctl, "snapshot", "save", self.directory / "snapshot"), "saved")


if __name__ == "__main__":
    chroot.require()
    unittest.main(argv=sys.argv[:1])
