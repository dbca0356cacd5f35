"""Writes certificates field by field, including those that the openssl command and libraries refuse to make."""

import base64
import functools
import hashlib
import ipaddress
import itertools
import subprocess
import textwrap
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed448, ed25519, padding, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PrivateFormat, PublicFormat

UTF8, PRINTABLE, T61, IA5, UNIVERSAL, BMP = 12, 19, 20, 22, 28, 30
NULL, TRUE = b"\x05\x00", b"\x01\x01\xff"
# The OIDs of the extensions that `Certificate.extensions` can name.
EXTENSIONS = {"key_id": "2.5.29.14", "key_usage": "2.5.29.15", "names": "2.5.29.17", "basic": "2.5.29.19",
              "constraints": "2.5.29.30", "policies": "2.5.29.32", "issuer_id": "2.5.29.35",
              "policy_constraints": "2.5.29.36", "usage": "2.5.29.37", "netscape": "2.16.840.1.113730.1.1",
              "address_blocks": "1.3.6.1.5.5.7.1.7", "unknown": "2.999.1", "unknown_again": "2.999.1"}
USAGES = {"server": "1.3.6.1.5.5.7.3.1", "client": "1.3.6.1.5.5.7.3.2", "code": "1.3.6.1.5.5.7.3.3",
          "any": "2.5.29.37.0", "step-up": "2.16.840.1.113730.4.1"}
# The last arcs of the OIDs of RSA and ECDSA signatures with each digest.
DIGESTS = {"MD5": ("4", ""), "SHA1": ("5", "1"), "SHA224": ("14", "3.1"), "SHA256": ("11", "3.2"),
           "SHA384": ("12", "3.3"), "SHA512": ("13", "3.4")}
SERIALS = itertools.count(1000)


def der(tag, *parts):
    content = b"".join(parts)
    size = len(content).to_bytes(max(1, (len(content).bit_length() + 7) // 8), "big")
    return bytes([tag] if len(content) < 128 else [tag, 128 + len(size)]) + size + content


def sequence(*parts):
    return der(0x30, *parts)


def integer(value, tag=2):
    return der(tag, value.to_bytes(value.bit_length() // 8 + 1, "big", signed=True))


def oid(text):
    first, second, *rest = map(int, text.split("."))
    return der(6, bytes(arc >> shift & 127 | (128 if shift else 0) for arc in (40 * first + second, *rest)
                        for shift in (21, 14, 7, 0) if arc >> shift or not shift))


def bits(first_byte):
    return der(3, bytes([0, first_byte]))


def subject(text, string_type=UTF8):
    """Encodes "O=a/CN=b"."""
    kinds = {"CN": "2.5.4.3", "O": "2.5.4.10", "email": "1.2.840.113549.1.9.1"}
    codec = {BMP: "utf-16-be", UNIVERSAL: "utf-32-be", T61: "latin-1"}.get(string_type, "utf-8")
    pairs = (each.split("=") for each in text.split("/") if each)
    return sequence(*(der(0x31, sequence(oid(kinds[kind]), der(string_type, value.encode(codec))))
                      for kind, value in pairs))


def general_name(text):
    kind, value = text.split(":", 1)
    if kind == "IP":
        return der(0x87, *(ipaddress.ip_address(each).packed for each in value.split("/")))
    if kind == "dir":
        return der(0xA4, subject(value))
    return der({"email": 0x81, "DNS": 0x82, "URI": 0x86}[kind], value.encode())


def names(text):
    """Encodes "DNS:a IP:127.0.0.1"."""
    return sequence(*map(general_name, text.split()))


def constraints(permitted="", excluded=""):
    """Takes lists as `names` does. An address is followed by its mask: "IP:10.0.0.0/255.0.0.0"."""
    return sequence(*(der(tag, *(sequence(general_name(each)) for each in text.split()))
                      for tag, text in ((0xA0, permitted), (0xA1, excluded)) if text))


def usage(text):
    return sequence(*(oid(USAGES[each]) for each in text.split()))


def pem(label, content):
    lines = textwrap.wrap(base64.b64encode(content).decode(), 64)
    return "\n".join([f"-----BEGIN {label}-----", *lines, f"-----END {label}-----", ""])


class Critical(bytes):
    """The value of a critical extension."""


@functools.cache
def private_key(kind, _owner):
    if kind == "RSA512":  # cryptography refuses to generate it
        pem = subprocess.run(["openssl", "genrsa", "512"], capture_output=True, check=True).stdout
        return serialization.load_pem_private_key(pem, None)
    if kind.startswith("RSA"):
        return rsa.generate_private_key(65537, int(kind[3:]))
    edwards = {"Ed25519": ed25519.Ed25519PrivateKey, "Ed448": ed448.Ed448PrivateKey}
    return edwards[kind].generate() if kind in edwards else ec.generate_private_key(getattr(ec, kind)())


@dataclass(frozen=True)
class Certificate:
    subject: bytes
    owner: str  # certificates with the same owner and key type share their key
    issuer: Certificate | None = None  # None: self-signed
    # DER by the names in EXTENSIONS. Both key identifiers are added unless they are None here.
    extensions: dict = field(default_factory=dict)
    key_type: str = "SECP256R1"
    digest: str = "SHA256"
    pss_salt_bytes: int = 0
    days: tuple[int, int] = (-2, 365)
    time_format: str = "%y%m%d%H%M%SZ"
    version: int = 3
    serial: int = field(default_factory=lambda: next(SERIALS))

    @property
    def key(self):
        return private_key(self.key_type, self.owner)

    def key_pem(self, form=PrivateFormat.PKCS8, passphrase=b""):
        encryption = serialization.BestAvailableEncryption(passphrase) if passphrase else serialization.NoEncryption()
        return self.key.private_bytes(Encoding.PEM, form, encryption).decode()

    @functools.cached_property
    def pem(self):
        issuer = self.issuer or self
        extensions = {"key_id": der(4, self._key_id()), "issuer_id": sequence(der(0x80, issuer._key_id())),
                      **self.extensions}
        listed = [sequence(oid(EXTENSIONS[name]), TRUE * isinstance(value, Critical), der(4, value))
                  for name, value in extensions.items() if value is not None]
        is_v3 = self.version == 3
        return pem("CERTIFICATE", self._signed(
            issuer.key, der(0xA0, integer(2)) * is_v3 + integer(self.serial), issuer.subject,
            sequence(*map(self._time, self.days)), self.subject,
            self.key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo),
            der(0xA3, sequence(*listed)) * is_v3))

    def identifier(self, serial):
        """An authority key identifier that names this CA by its key, its issuer and a serial number."""
        issuer = der(0xA1, der(0xA4, (self.issuer or self).subject))
        return sequence(der(0x80, self._key_id()), issuer, integer(serial, 0x82))

    def crl(self, *revoked):
        """A revocation list of this CA, in DER."""
        entries = sequence(*(sequence(integer(each.serial), self._time(-1)) for each in revoked))
        return self._signed(self.key, integer(1), self.subject, self._time(-1), self._time(30), entries)

    def _key_id(self):
        return hashlib.sha1(self.owner.encode()).digest()

    def _time(self, days):
        text = (datetime.now(UTC) + timedelta(days)).strftime(self.time_format)
        return der(24 if "%Y" in self.time_format else 23, text.encode())

    def _signed(self, key, before_algorithm, *after_algorithm):
        digest = getattr(hashes, self.digest)()
        if self.pss_salt_bytes:
            sha256 = sequence(oid("2.16.840.1.101.3.4.2.1"), NULL)
            mask = sequence(oid("1.2.840.113549.1.1.8"), sha256)
            algorithm = oid("1.2.840.113549.1.1.10") + sequence(
                der(0xA0, sha256), der(0xA1, mask), der(0xA2, integer(self.pss_salt_bytes)))
            options = padding.PSS(padding.MGF1(digest), self.pss_salt_bytes), digest
        elif isinstance(key, rsa.RSAPrivateKey):
            algorithm = oid("1.2.840.113549.1.1." + DIGESTS[self.digest][0]) + NULL
            options = padding.PKCS1v15(), digest
        elif isinstance(key, ec.EllipticCurvePrivateKey):
            algorithm, options = oid("1.2.840.10045.4." + DIGESTS[self.digest][1]), [ec.ECDSA(digest)]
        else:
            algorithm, options = oid("1.3.101.113" if isinstance(key, ed448.Ed448PrivateKey) else "1.3.101.112"), []
        body = sequence(before_algorithm, sequence(algorithm), *after_algorithm)
        return sequence(body, sequence(algorithm), der(3, b"\0", key.sign(body, *options)))
