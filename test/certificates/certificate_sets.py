"""The certificate sets of differential_test.py, each with the verdicts of etcd 3.6.14.

A verdict is the string of the places that accept the set:
    C  the client port                      D  a member that dials a peer
    P  the peer port                        T  etcdctl or troupectl
"""

import re
from collections.abc import Callable
from dataclasses import dataclass

import x509_writer as x509
from x509_writer import (
    TRUE, Certificate, Critical, PrivateFormat, bits, constraints, der, integer, names, oid, sequence, subject, usage,
)

ALL, NONE = "CPDT", ""
SIGN, ENCIPHER, SIGN_CERTIFICATES = bits(0x80), bits(0x20), bits(0x06)
EXPIRED, FUTURE = (-9, -2), (2, 9)
HOST = "a.etcd.test"
TLS12 = ("--tls-max-version=TLS1.2",)


@dataclass(frozen=True)
class Set:
    name: str
    etcd: str
    chain: list[Certificate]
    trusted: list[Certificate] | None = None  # by default, the issuer of the chain's last certificate
    # The differences from etcd. docs/reference/differences.md lists them.
    extra: str = ""  # places where Troupe accepts more
    lacking: str = ""  # places where Troupe accepts less
    reason: str = ""  # part of Troupe's log line for a refusal
    host: str = "127.0.0.1"  # in URLs; DNS resolves it to 127.0.0.1
    hosts_file: str = ""
    reverse_names: tuple[str, ...] = ()  # PTR records of 127.0.0.1
    flags: tuple[str, ...] = ()
    crl: bytes = b""
    edited: tuple[str, ...] = ()  # which of the files "ca", "cert" and "key" pass through `edit`
    edit: Callable[[str], str] = str

    @property
    def troupe(self):
        return "".join(each for each in ALL if each in self.etcd + self.extra and each not in self.lacking)

    @property
    def anchors(self):
        return self.trusted or [self.chain[-1].issuer or self.chain[-1]]


def certificate(issuer, name, **fields):
    """`fields` are those of Certificate, and extensions."""
    extensions = {each: fields.pop(each) for each in x509.EXTENSIONS if each in fields}
    return Certificate(**{"subject": subject(f"CN={name}"), "owner": name, **fields},
                       issuer=issuer, extensions=extensions)


def ca(issuer=None, name="ca", **fields):
    return certificate(issuer, name, **{"basic": Critical(sequence(TRUE)), **fields})


ROOT = ca()
OTHER = ca(name="other")
MIDDLE = ca(ROOT, "middle")


def leaf(issuer=ROOT, name="leaf", **fields):
    return certificate(issuer, name, **{"owner": "leaf", "names": names("IP:127.0.0.1"), **fields})


def below(issuer=ROOT, name="middle", **fields):
    """A leaf and its intermediate CA, which has the fields."""
    middle = ca(issuer, name, **fields)
    return [leaf(middle), middle]


def subjects():
    unknown = "unknown authority"
    forger = ca(owner="forger")
    yield Set("plain", ALL, [leaf()])
    yield Set("CA's subject", ALL, [leaf(name="ca")])
    yield Set("CA's subject, no key id", ALL, [leaf(name="ca", issuer_id=None)])
    yield Set("CA's subject, version 1", "CP", [leaf(name="ca", version=1)])
    yield Set("CA's subject and key", ALL, [leaf(name="ca", owner="ca")])
    yield Set("CA's subject and key, no names", NONE, [leaf(name="ca", owner="ca", names=None)])
    yield Set("CA's subject, self-signed", NONE, [leaf(None, "ca", issuer_id=None)], [ROOT], reason=unknown)
    yield Set("CA's subject, expired", NONE, [leaf(name="ca", issuer_id=None, days=EXPIRED)], reason="expired")
    yield Set("CA's subject on the intermediate", ALL, below(name="ca", owner="middle", issuer_id=None))
    yield Set("other CA", NONE, [leaf(OTHER)], [ROOT], reason=unknown)
    yield Set("forged", NONE, [leaf(forger, issuer_id=None)], [ROOT], reason=unknown)
    yield Set("forged, with its CA", NONE, [leaf(forger), forger], [ROOT], reason=unknown)
    yield Set("forged intermediate", NONE, below(forger, issuer_id=None), [ROOT], reason=unknown)
    yield Set("empty subject", ALL, [leaf(subject=subject(""))])
    yield Set("empty CA subject", ALL, [leaf(ca(subject=subject("")))])
    for kind in ("UTF8", "T61", "BMP"):
        yield Set(f"{kind} subject", ALL, [leaf(subject=subject("CN=Zoë", getattr(x509, kind)))])
    for kind in ("PRINTABLE", "UNIVERSAL"):
        yield Set(f"{kind} subject a_b", NONE, [leaf(subject=subject("CN=a_b", getattr(x509, kind)))])
    yield Set("issuer in another case", NONE, [leaf(ca(subject=subject("CN=CA")))], [ROOT])
    yield Set("issuer of another type", NONE, [leaf(ca(subject=subject("CN=ca", x509.PRINTABLE)))], [ROOT])
    yield Set("serial 0", ALL, [leaf(serial=0)])
    yield Set("long serial", ALL, [leaf(serial=2**200)])
    yield Set("negative serial", NONE, [leaf(serial=-5)])
    yield Set("negative serial outside the path", NONE, [leaf(), ca(name="other", serial=-5)], [ROOT])


def paths():
    yield Set("CA renewed", ALL, [leaf(issuer_id=ROOT.identifier(ROOT.serial))], [ca()])
    yield Set("CA renewed with another key id", ALL, [leaf()], [ca(key_id=der(4, b"new"))])
    yield Set("no key ids", ALL, [leaf(ca(key_id=None, issuer_id=None), key_id=None, issuer_id=None)])
    decoys = {"expired": {"days": EXPIRED}, "rekeyed": {"owner": "next"}, "code-signing": {"usage": usage("code")},
              "constrained": {"constraints": constraints("IP:10.0.0.0/255.0.0.0")}, "non-CA": {"basic": sequence()},
              "non-signing": {"key_usage": SIGN}}
    for kind, fields in decoys.items():
        root, middle = ca(**fields), ca(ROOT, "middle", **fields)
        yield Set(f"{kind} CA", NONE, [leaf()], [root])
        yield Set(f"{kind} CA before the right one", ALL, [leaf(issuer_id=None)], [root, ROOT])
        yield Set(f"{kind} intermediate", NONE, [leaf(MIDDLE), middle])
        yield Set(f"{kind} intermediate before the right one", ALL, [leaf(MIDDLE, issuer_id=None), middle, MIDDLE])
    yield Set("expired CA after the right one", ALL, [leaf()], [ROOT, ca(days=EXPIRED)])
    yield Set("expired intermediate in the CA file", ALL, below(), [ca(ROOT, "middle", days=EXPIRED), ROOT])
    yield Set("trusted intermediate", ALL, [leaf(MIDDLE)])
    yield Set("trusted intermediate of an expired CA", ALL, [leaf(MIDDLE)], [ca(days=EXPIRED), MIDDLE])
    yield Set("missing intermediate", NONE, [leaf(MIDDLE)], [ROOT], reason='issuer "CN=middle"')
    lower = ca(MIDDLE, "lower")
    yield Set("unordered chain", ALL, [leaf(lower), ROOT, OTHER, MIDDLE, lower, MIDDLE], [ROOT])
    yield Set("cross-signed intermediate", ALL, [leaf(MIDDLE), ca(OTHER, "middle"), MIDDLE])
    yield Set("cross-signed CA", ALL, [leaf(), ROOT, ca(OTHER)])
    yield Set("expired cross-signature", ALL, [leaf(), ca(OTHER, days=EXPIRED)], [OTHER, ROOT])
    yield Set("cycle", NONE, [leaf(), ca(OTHER), ca(ROOT, "other")], [ca(name="third")])
    mesh = [ca(ca(owner=f"mesh{i}"), owner=f"mesh{j}") for i in range(9) for j in range(9) if i != j]
    yield Set("mesh of untrusted CAs", NONE, [leaf(mesh[0]), *mesh], [ROOT])
    yield Set("150 CAs with one subject", ALL, [leaf()], [*(ca(owner=f"twin{i}") for i in range(150)), ROOT])
    yield Set("more CA names than fit in a handshake", "DT", [leaf(issuer_id=None)],
              [*(ca(name=each * 9000) for each in "abcdefgh"), ROOT], extra="CP")
    for kind, pinned in {"leaf": leaf(), "self-signed leaf": leaf(None), "SHA-1 leaf": leaf(digest="SHA1")}.items():
        yield Set(f"trusted {kind}", ALL, [pinned], [pinned])
    yield Set("trusted expired leaf", NONE, [leaf(None, days=EXPIRED)])
    yield Set("issued by a leaf", NONE, below(basic=None))
    tower = [ca(ROOT, "holder", basic=None)]
    for level in range(50):
        tower.insert(0, ca(tower[0], f"level{level}"))
    yield Set("50 CAs below a repeated leaf", NONE, [leaf(tower[0]), *tower, *tower[-1:] * 25])
    yield Set("issued by a trusted leaf", NONE, [leaf(ca(basic=None))])
    yield Set("CA by key usage only", NONE, [leaf(ca(basic=None, key_usage=SIGN_CERTIFICATES))], reason="invalid CA")
    yield Set("intermediate by key usage only", NONE, below(basic=None, key_usage=SIGN_CERTIFICATES))
    yield Set("version 1 CA", ALL, [leaf(ca(version=1))])
    yield Set("version 1 intermediate", NONE, below(version=1))
    yield Set("version 1 intermediate with the CA's subject", NONE, below(name="ca", owner="middle", version=1))
    yield Set("trusted version 1 intermediate", ALL, [leaf(ca(ROOT, "middle", version=1))])
    last = ca(basic=sequence(TRUE, integer(0)))
    yield Set("path length kept", ALL, [leaf(last)])
    yield Set("path length exceeded", NONE, below(last), reason="path length")
    yield Set("path length and a rekeyed CA", NONE, below(last, "ca", owner="next"))
    yield Set("path length on a leaf", ALL, [leaf(basic=sequence(integer(0)))])
    yield Set("leaf is a CA", ALL, [leaf(basic=sequence(TRUE))])


def dates():
    yield Set("expired", NONE, [leaf(days=EXPIRED)], reason="expired")
    yield Set("not yet valid", NONE, [leaf(days=FUTURE)], reason="not yet valid")
    yield Set("valid for 7,000 years", ALL, [leaf(days=(-2, 2_600_000), time_format="%Y%m%d%H%M%SZ")])
    for verdict, days in ((ALL, (-2, 99)), (NONE, EXPIRED), (NONE, FUTURE)):
        yield Set(f"time with an offset, days {days}", verdict, [leaf(days=days, time_format="%y%m%d%H%M%S+0100")])


def algorithms():
    for kind in ("RSA1024", "RSA2048", "SECP384R1", "SECP521R1", "Ed25519"):
        yield Set(kind, ALL, [leaf(ca(key_type=kind), key_type=kind)])
        yield Set(f"{kind}, TLS 1.2", ALL, [leaf(key_type=kind)], flags=TLS12)
    yield Set("CBC suite", ALL, [leaf()], flags=(*TLS12, "--cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA,"
                                                 "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"))
    yield Set("P-224 CA", ALL, [leaf(ca(key_type="SECP224R1"))])
    yield Set("RSA512 CA", NONE, [leaf(ca(key_type="RSA512"))])
    for kind in ("Ed448", "SECP256K1", "BrainpoolP256R1"):
        yield Set(f"{kind} CA", NONE, [leaf(ca(key_type=kind))], reason="unsupported public key")
    rsa = ca(key_type="RSA2048")
    for digest in ("SHA1", "MD5"):
        yield Set(f"{digest} leaf", NONE, [leaf(rsa, digest=digest)], reason="insecure signature")
        yield Set(f"{digest} intermediate", NONE, below(rsa, digest=digest), reason="insecure signature")
        yield Set(f"{digest} CA", ALL, [leaf(ca(key_type="RSA2048", digest=digest))])
        chain = below(rsa, digest=digest)
        yield Set(f"trusted {digest} intermediate", ALL, chain, chain[1:])
    yield Set("unneeded SHA-1 cross-signature", ALL, [leaf(), ca(OTHER, digest="SHA1")], [ROOT])
    yield Set("SHA224", NONE, [leaf(digest="SHA224")])
    yield Set("SHA512", ALL, [leaf(digest="SHA512")])
    yield Set("PSS", ALL, [leaf(rsa, pss_salt_bytes=32)])
    yield Set("PSS with a long salt", NONE, [leaf(rsa, pss_salt_bytes=222)])


def usages():
    for listed, verdict in {"server client": ALL, "any": ALL, "": ALL, "server": "DT", "client": "CP"}.items():
        yield Set(f"usage '{listed}'", verdict, [leaf(usage=usage(listed))], reason="lacks clientAuth")
        yield Set(f"intermediate's usage '{listed}'", verdict, below(usage=usage(listed)), reason="in the chain of")
    yield Set("usage step-up", NONE, [leaf(usage=usage("step-up"))])
    yield Set("key usage of a CA", ALL, [leaf(key_usage=Critical(SIGN_CERTIFICATES))])
    yield Set("RSA key only to encipher, TLS 1.2", ALL, [leaf(key_type="RSA2048", key_usage=ENCIPHER)], flags=TLS12)
    yield Set("Netscape type email", ALL, [leaf(netscape=bits(0x20))])
    yield Set("critical Netscape type", NONE, [leaf(netscape=Critical(bits(0xC0)))])
    yield Set("unknown extension", ALL, [leaf(unknown=b"text")])
    yield Set("repeated extension", NONE, [leaf(unknown=x509.NULL, unknown_again=x509.NULL)])
    yield Set("unknown critical extension", NONE, [leaf(unknown=Critical(x509.NULL))], reason="critical")
    yield Set("unknown critical extension of a CA", NONE, [leaf(ca(unknown=Critical(x509.NULL)))])
    yield Set("address blocks", ALL, [leaf(address_blocks=sequence(sequence(der(4, b"\0\1"), sequence(bits(10)))))])
    policy = sequence(sequence(oid("2.999.2")))
    demanding = ca(ROOT, "middle", policies=policy, policy_constraints=Critical(sequence(integer(0, 0x80))))
    yield Set("required policy", ALL, [leaf(demanding, policies=policy), demanding])
    yield Set("required policy is missing", NONE, [leaf(demanding), demanding])


def name_constraints():
    def under(name, verdict, permitted="", excluded="", **differences):
        chain = [leaf(ca(constraints=constraints(permitted, excluded)), names=names(f"IP:127.0.0.1 {name}"))]
        return Set(f"{name} under +{permitted} -{excluded}", verdict, chain, **differences)

    yield under("DNS:A.Corp.test", ALL, "DNS:corp.test")
    yield under("DNS:*.corp.test", ALL, "DNS:.corp.test")
    yield under("DNS:corp.test", NONE, "DNS:.corp.test", reason="name constraints")
    yield under("DNS:acorp.test", NONE, "DNS:corp.test")
    yield under("DNS:a.test", NONE, excluded="DNS:")
    yield under("DNS:a.db.corp.test", NONE, "DNS:corp.test", "DNS:db.corp.test")
    yield under("DNS:*.corp.test", NONE, excluded="DNS:db.corp.test")
    yield under("DNS:db.corp.test.", NONE, excluded="DNS:db.corp.test")
    yield under("DNS:a.test.", NONE, excluded="DNS:db.corp.test")
    yield under("IP:127.9.9.9", ALL, "IP:127.0.0.0/255.0.0.0")
    yield under("IP:::1", NONE, "IP:127.0.0.0/255.0.0.0")
    yield under("IP:10.1.1.1", NONE, excluded="IP:10.0.0.0/255.0.0.0")
    yield under("IP:::ffff:10.1.1.1", ALL, excluded="IP:10.0.0.0/255.0.0.0", lacking=ALL)
    yield under("IP:127.1.0.1", NONE, "IP:127.0.0.1/255.0.0.255")
    yield under("email:a@mail.corp.test", ALL, "email:corp.test")
    yield under("email:a@CORP.test", ALL, "email:a@corp.test")
    yield under("email:b@corp.test", NONE, "email:a@corp.test")
    yield under("email:a@mail.corp.test", NONE, excluded="email:corp.test")
    yield under("URI:spiffe://u@a.corp.test:1/ns:a", ALL, "URI:corp.test")
    yield under("URI:spiffe://other.test/corp.test", NONE, "URI:corp.test")
    yield under("URI:urn:uuid:1", NONE, "DNS:corp.test")
    yield under("dir:O=other", ALL, "dir:O=corp")
    directory = ca(constraints=Critical(constraints("dir:O=corp")))
    yield Set("critical subject constraint, kept", NONE, [leaf(directory, subject=subject("O=corp/CN=a"))])
    yield Set("critical subject constraint, broken", NONE, [leaf(directory)])
    corp = ca(constraints=Critical(constraints("DNS:corp.test email:corp.test")))
    yield Set("constraints and a user's name", ALL, [leaf(corp, "jane.doe")])
    yield Set("constraints and the subject's email", ALL, [leaf(corp, subject=subject("email=a@b.test", x509.IA5))])
    yield Set("constraints and an intermediate's name", NONE, below(corp, names=names("DNS:other.test")))
    for name, host in (("a.corp.test", "a.corp.test"), (HOST, HOST), ("store", "store"), ("*.etcd.test", HOST)):
        yield Set(f"constraints and the host CN={name}", "CP", [leaf(corp, name, names=None)], host=host)


def host_names():
    def named(name, host, verdict, **options):
        return Set(f"{name!r} for {host}", verdict, [leaf(names=names(name))], host=host,
                   hosts_file=f"127.0.0.1 {host}", **options)

    yield named("DNS:A.ETCD.test", HOST, ALL)
    yield named(f"DNS:{HOST}", f"{HOST}.", ALL)
    yield named(f"DNS:{HOST}.", HOST, "CP")
    yield named("DNS:*.etcd", "a.etcd", ALL)
    yield named("DNS:*.my_net.test", "etcd_1.my_net.test", ALL)
    yield named("DNS:*.etcd.test", f"b.{HOST}", "CP")
    yield named("DNS:*.etcd.test", "etcd.test", "C", reason="valid for DNS:*.etcd.test")
    yield named("DNS:a*.etcd.test", "ab.etcd.test", "C")
    yield named("DNS:a.*.test", HOST, "C")
    yield named("DNS:*", "store", "C")
    yield named(f"DNS:{HOST}\0.other.test", HOST, "C")
    yield named(f"URI:{HOST}", HOST, "CP")
    yield named("IP:127.0.0.1", HOST, "CP")
    yield named("IP:127.0.0.2", "127.0.0.1", "C")
    yield named("IP:::ffff:127.0.0.1", "127.0.0.1", ALL)
    yield named("DNS:127.0.0.1", "127.0.0.1", "CP")
    yield named("DNS: IP:127.0.0.1", "127.0.0.1", ALL)
    yield named("DNS:zoë.test IP:127.0.0.1", "127.0.0.1", NONE)
    yield Set("host as CN", "CP", [leaf(name=HOST, names=None)], host=HOST)
    yield Set("host as CN beside an address", "CP", [leaf(name=HOST)], host=HOST)
    yield Set("host as CN beside a name", "C", [leaf(name=HOST, names=names("DNS:other.test"))], host=HOST)
    yield Set("address as CN", "CP", [leaf(name="127.0.0.1", names=None)])
    wildcard = [leaf(names=names("DNS:*.etcd.test"))]
    for kind, verdict, text in (("an alias", ALL, f"127.0.0.1 a {HOST}"),
                                ("a second line", ALL, f"127.0.0.1 a\n127.0.0.1\t{HOST}# comment"),
                                ("a comment", "CDT", f"127.0.0.1 a # {HOST}\n127.0.0.10 b.etcd.test")):
        yield Set(f"wildcard and {kind} in /etc/hosts", verdict, wildcard, host=HOST, hosts_file=text)
    yield Set("wildcard and several PTR records", ALL, wildcard, host=HOST, reverse_names=(*"abcdef", HOST, "g"))
    yield Set("/etc/hosts hides PTR records", "CDT", wildcard, host=HOST, hosts_file="127.0.0.1 a",
              reverse_names=(HOST,))
    for name, allowed, verdict in (("*.etcd", "a.etcd", ALL), (HOST, f"{HOST}.", ALL), (HOST, ".etcd.test", "T"),
                                   ("*.etcd.test", "*.etcd.test", ALL), (HOST, "b.etcd.test", "T")):
        yield Set(f"{name} for the allowed host {allowed}", verdict, [leaf(names=names(f"IP:127.0.0.1 DNS:{name}"))],
                  flags=tuple(f"--{port}-cert-allowed-hostname={allowed}" for port in ("client", "peer")))
    for allowed, verdict in (("a", "CT"), ("b", ALL)):
        yield Set(f"two CNs, {allowed} allowed", verdict, [leaf(subject=subject("CN=a/CN=b"))],
                  flags=(f"--peer-cert-allowed-cn={allowed}",))


def revocations():
    chain = below()
    yield Set("another certificate revoked", ALL, chain, crl=ROOT.crl(OTHER))
    yield Set("serial of a presented anchor revoked", "DT", [leaf(issuer_id=None), ROOT], crl=ROOT.crl(ROOT),
              extra="CP")
    yield Set("revoked leaf", "DT", chain, crl=MIDDLE.crl(chain[0]), lacking="D", reason="revoked")
    yield Set("revoked intermediate", "DT", chain, crl=ROOT.crl(chain[1]), lacking="D", reason="revoked")
    yield Set("revoked intermediate beside its successor", "DT", [*chain, MIDDLE], crl=ROOT.crl(chain[1]), lacking="D")


def pem_forms():
    def form(name, verdict, edit, files="ca cert key", **differences):
        return Set(f"PEM: {name} ({files})", verdict, below(), edit=edit, edited=tuple(files.split()), **differences)

    def substitute(pattern, replacement):
        return lambda text: re.sub(pattern, replacement, text, flags=re.MULTILINE)

    head = "".join(OTHER.pem.splitlines(keepends=True)[:3])
    yield form("blank lines", ALL, substitute("\n", "\n\n"))
    yield form("CRLF", ALL, substitute("\n", "\r\n"))
    yield form("trailing blanks", ALL, substitute("\n", " \t\n"))
    yield form("one long line", ALL, substitute("(?<!-)\n(?!-)", ""))
    yield form("spaces for line ends", ALL, substitute("(?<!-)\n(?!-)", " "))
    yield form("indented content", ALL, substitute("^(?!-)", "\t "))
    yield form("no final line end", ALL, str.rstrip)
    yield form("text around", ALL, lambda text: f"Bag Attributes\n  id: 1\n{text}\0end")
    yield form("headers", ALL, substitute("(BEGIN.*\n)", r"\1Comment: a\nOwner: b\n"))
    yield form("cut block last", ALL, lambda text: text + head)
    yield form("cut block first", ALL, lambda text: head + text)
    yield form("bad base64 first", ALL, lambda text: OTHER.pem.replace("MII", "M?I") + text)
    yield form("wrong END label first", ALL, lambda text: OTHER.pem.replace("END C", "END X") + text)
    yield form("byte order mark", NONE, lambda text: "\ufeff" + text, extra=ALL)
    yield form("CRCRLF", NONE, substitute("\n", "\r\r\n"), extra=ALL)
    for file in ("ca", "cert", "key"):
        yield form("indented", NONE, substitute("^", "  "), file)
        yield form("cut", NONE, lambda text: text[:150], file)
    yield form("blocks joined in one line", NONE, lambda text: OTHER.pem.rstrip() + text, "ca")
    yield form("any label", ALL, substitute("CERTIFICATE", "CA"), "ca")
    yield form("any label", NONE, substitute("CERTIFICATE", "CA"), "cert")
    yield form("old label", NONE, substitute("CERTIFICATE", "X509 CERTIFICATE"), "cert", extra=ALL)
    yield form("with the CA's key", NONE, lambda text: ROOT.key_pem() + text, "ca", extra=ALL)
    yield form("malformed certificate last", NONE, lambda text: text + x509.pem("CERTIFICATE", b"a"), "ca", extra="T")
    sec1 = leaf().key_pem(PrivateFormat.TraditionalOpenSSL)
    yield form("with the key", ALL, lambda text: sec1 + text, "cert")
    yield form("SEC 1 labeled as PKCS #8", ALL, lambda _: sec1.replace("EC PRIVATE", "PRIVATE"), "key")
    yield form("PKCS #8 labeled as RSA", ALL, substitute("PRIVATE", "RSA PRIVATE"), "key")
    yield form("labeled as ECDSA", ALL, lambda _: sec1.replace("EC PRIVATE", "ECDSA PRIVATE"), "key")
    yield form("another key last", ALL, lambda text: text + ROOT.key_pem(), "key")
    yield form("another key first", NONE, lambda text: ROOT.key_pem() + text, "key")
    yield form("encrypted", NONE, lambda _: leaf().key_pem(passphrase=b"secret"), "key")


def all_sets():
    for kind in (subjects, paths, dates, algorithms, usages, name_constraints, host_names, revocations, pem_forms):
        yield from kind()
