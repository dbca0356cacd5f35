"""Certificates for process tests, made with the openssl command.

    ca = Authority(directory / "pki")
    server = ca.issue("m1")                                  # for localhost, 127.0.0.1 and ::1
    alice = ca.issue("alice", hosts=(), usage=CLIENT)        # CN=alice
    expired = ca.issue("old", lifetime=timedelta(hours=-1))
    crl = ca.crl([alice], "DER")

    Server(program, directory, server.server_flags())        # or see Server.secure()
    subprocess.run(["etcdctl", *alice.ctl_flags(), ...])
"""

import ipaddress
import os
import secrets
import ssl
import subprocess
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

LOOPBACK = ("localhost", "127.0.0.1", "::1")
# Values of extendedKeyUsage.
SERVER, CLIENT, PEER = "serverAuth", "clientAuth", "serverAuth,clientAuth"
KEY_TYPES = {
    "ec": ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"],
    "rsa": ["rsa:2048"],
    "ed25519": ["ed25519"],
    "ed448": ["ed448"],
}
# Longer than the period in which a server warns of expiry.
LIFETIME = timedelta(days=365)
CA_EXTENSIONS = "basicConstraints=critical,CA:TRUE\nkeyUsage=critical,keyCertSign,cRLSign\n"
CONFIG = """\
[ca]
default_ca = test
[test]
database = index.txt
serial = serial
crlnumber = crlnumber
new_certs_dir = .
certificate = ca.pem
private_key = ca.key
default_md = sha256
default_crl_days = 30
unique_subject = no
policy = policy
[policy]
organizationName = optional
commonName = optional
"""


def openssl(*arguments: str | Path, directory: Path | None = None) -> str:
    """Runs the openssl command and returns its output."""
    done = subprocess.run(["openssl", *arguments], cwd=directory, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"openssl {arguments[0]} failed: {done.stderr}")
    return done.stdout


def install(target: Path, *sources: Path) -> Path:
    """Atomically replaces `target` with the concatenation of `sources`, for CA bundles and rotation."""
    temporary = target.with_name(target.name + ".new")
    temporary.write_bytes(b"".join(source.read_bytes() for source in sources))
    temporary.chmod(0o600)
    os.replace(temporary, target)
    return target


@dataclass(frozen=True)
class Identity:
    """One end of a TLS connection: the CA that it trusts and, unless anonymous, its certificate and key."""

    ca: Path
    certificate: Path | None = None
    key: Path | None = None

    def server_flags(self, mutual: bool = True) -> list[str]:
        """Server flags for the client port. `mutual` demands client certificates and makes their CNs users."""
        flags = [f"--cert-file={self.certificate}", f"--key-file={self.key}"]
        return [*flags, f"--trusted-ca-file={self.ca}", "--client-cert-auth"] if mutual else flags

    def peer_flags(self) -> list[str]:
        """Server flags for mutual TLS on the peer port."""
        return [f"--peer-cert-file={self.certificate}", f"--peer-key-file={self.key}",
                f"--peer-trusted-ca-file={self.ca}", "--peer-client-cert-auth"]

    def ctl_flags(self) -> list[str]:
        """Arguments for etcdctl, troupectl and curl."""
        own = ["--cert", str(self.certificate), "--key", str(self.key)] if self.certificate else []
        return ["--cacert", str(self.ca), *own]

    def context(self) -> ssl.SSLContext:
        """A client context for Python's ssl, http.client and urllib."""
        context = ssl.create_default_context(cafile=self.ca)
        if self.certificate:
            context.load_cert_chain(self.certificate, self.key)
        return context


class Authority:
    """A CA with its files in `directory`. With a `parent` it is an intermediate CA. Not thread-safe."""

    def __init__(self, directory: Path, parent: Authority | None = None, lifetime: timedelta = LIFETIME) -> None:
        self.directory = directory = directory.absolute()
        directory.mkdir(parents=True)
        self.certificate = directory / "ca.pem"
        self.root: Path = parent.root if parent else self.certificate
        # The intermediate certificates that follow an issued certificate in its file.
        self._chain: list[Path] = [self.certificate, *parent._chain] if parent else []
        (directory / "openssl.cnf").write_text(CONFIG)
        (directory / "index.txt").touch()
        (directory / "crlnumber").write_text("01\n")
        request = _request(directory / "ca.key", f"{directory.name} CA", "ec")
        if parent:
            parent._sign(request, self.certificate, CA_EXTENSIONS, lifetime)
        else:
            self._sign(request, self.certificate, CA_EXTENSIONS, lifetime, "-selfsign")

    def anonymous(self) -> Identity:
        """A client that trusts this CA and has no certificate."""
        return Identity(self.root)

    def issue(self, name: str, *, common_name: str | None = None, hosts: Iterable[str] = LOOPBACK, usage: str = PEER,
              key_type: str = "ec", lifetime: timedelta = LIFETIME) -> Identity:
        """Writes NAME.pem and NAME.key.

        `common_name` defaults to `name`, and "" omits it. `hosts` are the SANs. The certificate expires `lifetime`
        from now, which may be negative.
        """
        certificate, key = self.directory / f"{name}.pem", self.directory / f"{name}.key"
        extensions = f"basicConstraints=CA:FALSE\nextendedKeyUsage={usage}\n"
        if names := ",".join(_alternative_name(host) for host in hosts):
            extensions += f"subjectAltName={names}\n"
        request = _request(key, name if common_name is None else common_name, key_type)
        self._sign(request, certificate, extensions, lifetime)
        return Identity(self.root, install(certificate, certificate, *self._chain), key)

    def crl(self, revoked: Iterable[Identity] = (), form: str = "PEM") -> Path:
        """Writes a new file with a CRL of exactly the `revoked` certificates. `form` is "PEM" or "DER"."""
        (self.directory / "index.txt").write_text("")
        for each in revoked:
            self._ca("-revoke", str(each.certificate))
        path = self.directory / f"crl-{secrets.token_hex(4)}.{form.lower()}"
        self._ca("-gencrl", "-out", "crl.tmp")
        openssl("crl", "-in", self.directory / "crl.tmp", "-outform", form, "-out", path)
        return path

    def _sign(self, request: Path, certificate: Path, extensions: str, lifetime: timedelta, *options: str) -> None:
        now = datetime.now(UTC)
        start, end = min(now, now + lifetime) - timedelta(hours=1), now + lifetime
        (self.directory / "extensions").write_text(extensions)
        self._ca("-batch", "-notext", "-rand_serial", "-in", request, "-out", certificate, "-extfile", "extensions",
                 "-startdate", f"{start:%Y%m%d%H%M%SZ}", "-enddate", f"{end:%Y%m%d%H%M%SZ}", *options)

    def _ca(self, *arguments: str | Path) -> None:
        openssl("ca", "-config", "openssl.cnf", *arguments, directory=self.directory)


def _request(key: Path, common_name: str, key_type: str) -> Path:
    """Creates `key` and returns the path of its certificate signing request."""
    request = key.with_suffix(".csr")
    escaped = "".join(f"\\{each}" if each in "\\/+" else each for each in common_name)
    subject = f"/O=test/CN={escaped}" if common_name else "/O=test"
    openssl("req", "-new", "-newkey", *KEY_TYPES[key_type], "-nodes", "-utf8", "-subj", subject,
            "-keyout", key, "-out", request)
    return request


def _alternative_name(host: str) -> str:
    try:
        return f"IP:{ipaddress.ip_address(host)}"
    except ValueError:
        return f"DNS:{host}"
