"""Makes the Debian packages, and uses them in fresh Debian 12 chroots. Needs root.

Usage: debian_test.py ROOT BUILD_DIRECTORY [TEST...]
"""

import contextlib
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from chroot import Chroot, Network, require, run, terminate
from server_process import wait_until

PROGRAMS = ["troupe", "troupe-bench", "troupe-lab", "troupectl"]
MAINTAINER = "A \"Quoted\" O'Team; ${x} <team@example.org>"


def setUpModule():
    global DIRECTORY, BASE
    DIRECTORY = pathlib.Path(tempfile.mkdtemp(prefix="troupe-debian-"))
    unittest.addModuleCleanup(shutil.rmtree, DIRECTORY)
    make_packages(DIRECTORY / "packages", "deb")
    BASE = Chroot.create(DIRECTORY / "base")


def make_packages(output, *arguments):
    run(ROOT / "deploy/package", "--from", BUILD, "--output", output, *arguments)


def deb(name):
    (path,) = (DIRECTORY / "packages").glob(f"{name}_*.deb")
    return path


class InChroot(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(dir=DIRECTORY)))
        self.system = BASE.copy(self.directory / "root")
        self.network = self.enterContext(Network())

    def install(self, *names):
        files = [deb(name) for name in names]
        for file in files:
            shutil.copy(file, self.system.path("/tmp"))
        return self.system.install(*(f"/tmp/{file.name}" for file in files))

    def client(self, *command):
        return self.system.run(*command, user="nobody:nogroup", network=self.network)

    @contextlib.contextmanager
    def serving(self, *command, **options):
        """Runs a server until the end of the block, and expects a clean exit on SIGTERM."""
        log = self.directory / "server.log"
        with log.open("w") as output:
            server = subprocess.Popen(self.system.command(*command, network=self.network, **options), stdout=output,
                                      stderr=output)
        try:
            wait_until(lambda: "ready to serve" in log.read_text() or server.poll() is not None, "the server's start")
            self.assertIsNone(server.poll(), log.read_text())
            yield
            status = terminate(server)
            self.assertIn(status, (0, 128 + 15), log.read_text())
        finally:
            server.kill()
            server.wait()

    def completions(self, command, word):
        script = f"""source /usr/share/bash-completion/completions/{command}
            COMP_WORDS=({command} {word}) COMP_CWORD=1; _{command}; echo "${{COMPREPLY[@]}}" """
        return sorted(self.client("bash", "-ec", script).split())


class Files(unittest.TestCase):
    def test_lintian_reports_no_errors(self):
        files = sorted((DIRECTORY / "packages").glob("*.deb"))
        self.assertEqual(len(files), 7)
        print(run("lintian", "--allow-root", "--fail-on", "error", *files))

    def test_revision_and_maintainer_are_set(self):
        make_packages(DIRECTORY / "other", "--revision", "2", "--maintainer", MAINTAINER, "deb")
        (package,) = (DIRECTORY / "other").glob("troupe-server_*-2_*.deb")
        self.assertEqual(run("dpkg-deb", "--field", package, "Maintainer"), f"{MAINTAINER}\n")

    def test_bad_arguments_are_rejected(self):
        for arguments, message in [(["rpm"], "unknown argument"), (["--revision", "1-1"], "only letters"),
                                   (["--maintainer", "nobody"], "must have the form"), (["--output"], "needs a value"),
                                   (["--from", DIRECTORY], "not a build tree"), (["--arm64"], "not a build for arm64")]:
            with self.subTest(arguments), self.assertRaisesRegex(AssertionError, f"status 2:\n.*{message}"):
                make_packages(DIRECTORY / "rejected", *arguments)
        self.assertFalse((DIRECTORY / "rejected").exists())


class Server(InChroot):
    """systemd_test.py runs the units, and upgrades and removes the packages."""

    def test_man_pages_completion_and_tools_work(self):
        self.install("troupe-server", "troupectl", "troupe-tools")
        self.system.install("man-db")
        for program in PROGRAMS:
            self.assertIn("--", self.client(program, "--help"))
            self.assertIn("EXAMPLES", self.client("man", program))
            self.assertNotIn(".symtab", run("readelf", "--sections", self.system.path(f"/usr/bin/{program}")))
        self.assertIn("--keys-only", self.client("man", "troupectl", "get"))
        self.assertEqual(self.completions("troupectl", "t"), ["top", "tree", "txn"])

        self.system.run("apt-get", "-y", "purge", "troupe-server", "troupectl")
        self.assertFalse(self.system.path("/var/lib/troupe").exists())


class EtcdNames(InChroot):
    def test_replaces_etcd_and_leaves_its_data_alone(self):
        self.system.install("etcd-server", "etcd-client")
        etcd = ["etcd", "--data-dir", "/var/lib/etcd/default"]
        self.system.run("chown", "etcd:etcd", "/var/lib/etcd")
        self.install("troupe-server", "troupectl")
        with self.serving(*etcd, user="etcd:etcd"):
            self.assertEqual(self.client("troupectl", "put", "old", "data"), "OK\n")
        data = self.system.path("/var/lib/etcd")

        def contents():
            return {path: path.is_file() and path.read_bytes() for path in data.rglob("*")}

        before = contents()
        self.assertIn("etcd-server DELETES", self.install("troupe-etcd"))
        self.assertIn("Troupe Version", self.client("etcd", "--version"))
        self.assertRegex(self.client("etcdctl", "version"), "^etcdctl version: 3")
        self.assertRegex(self.client("etcdutl", "version"), "^etcdutl version: 3")
        self.assertEqual(self.completions("etcdutl", "ha"), ["hashkv"])
        self.assertEqual(self.completions("etcdctl", "t"), ["txn"])
        self.system.run("apt-get", "satisfy", "--no-download", "etcd-server (>= 3.4), etcd-client")
        with self.assertRaisesRegex(AssertionError, "is an etcd data directory"):
            self.system.run(*etcd, user="etcd:etcd", network=self.network)
        self.assertTrue(contents() == before, "etcd's data changed")

        with self.serving("etcd", "--data-dir", "/tmp/data", user="nobody:nogroup"):
            self.assertEqual(self.client("etcdctl", "put", "greeting", "hello"), "OK\n")
            self.assertEqual(self.client("etcdctl", "get", "greeting"), "greeting\nhello\n")

        self.system.install("etcd-server", "etcd-client")
        with self.serving(*etcd, user="etcd:etcd"):
            self.assertEqual(self.client("etcdctl", "get", "old"), "old\ndata\n")


class Development(InChroot):
    def test_project_builds_with_only_the_dependencies_and_a_toolchain(self):
        if not shutil.which("micromamba"):
            self.skipTest("needs micromamba, to install the toolchain")
        self.install("libtroupe-client", "libtroupe-client-dev", "libtroupe-dev")
        self.system.install("make")
        self.system.install_toolchain()
        shutil.copytree(ROOT / "apps/examples", self.system.path("/tmp/examples"))
        self.client("cmake", "-S", "/tmp/examples", "-B", "/tmp/build")
        self.client("cmake", "--build", "/tmp/build", "--target", "three_node_cluster")
        self.assertIn("the restarted member reads: hello again", self.client("/tmp/build/three_node_cluster"))
        shutil.copy(ROOT / "test/package/client/client_only.cpp", self.system.path("/tmp"))
        self.client("sh", "-c",
                    "c++ -std=c++23 /tmp/client_only.cpp $(pkg-config --cflags --libs troupe-client) -o /tmp/a")
        self.assertIn("libtroupe-client.so", self.client("ldd", "/tmp/a"))


if __name__ == "__main__":
    ROOT, BUILD = (pathlib.Path(sys.argv.pop(1)).resolve() for _ in range(2))
    require("dpkg-shlibdeps", "file", "lintian", "patchelf")
    unittest.main(verbosity=2)
