"""Tries certificate sets on a server and its command-line client, and compares the verdicts with certificate_sets.py.

The server and the client load the files of a set. Python's ssl presents the same chain to both ports, as a peer that
the member dials, and as a server to the client. Where both ends accept, the client also writes a key to the server.
Runs in namespaces of its own.
"""

import argparse
import json
import os
import pathlib
import re
import select
import socket
import ssl
import subprocess
import sys
import tempfile

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path[1:1] = [str(TESTS / each) for each in ("support", "faults", "apps/troupe")]

import namespaces
import pki
from certificate_sets import ALL, TLS12, all_sets, leaf
from dns_server import DnsServer, encode_name
from deadlines import LONG_TIMEOUTS, PATIENCE_SECONDS
from server_process import Server, ServerFailed, free_port, wait_until

PTR = 12
SAMPLE = (
    "CA's subject, no key id", "CA's subject, expired", "CA renewed", "forged, with its CA",
    "issued by a leaf", "revoked intermediate", "Ed448 CA", "host as CN", "constraints and a user's name",
    "constraints and the host CN=store", "SHA1 leaf", "trusted SHA1 intermediate", "SECP384R1, TLS 1.2", "usage 'any'",
    "usage 'server'", "'DNS:*.etcd' for a.etcd", "wildcard and an alias in /etc/hosts",
    "wildcard and several PTR records", "PEM: blank lines (ca cert key)", "PEM: cut block last (ca cert key)",
)


class Trial:
    """One set on one pair of programs."""

    def __init__(self, case, programs, directory):
        self.case, self.directory = case, directory
        program, self.tool = programs
        self.presented = directory / "presented.pem"
        self.presented.write_text("".join(each.pem for each in case.chain) + case.chain[0].key_pem())
        # A refusal must come from verification, so a chain that is refused everywhere is not the program's own.
        own = case.chain if case.troupe or case.edited else [leaf()]
        texts = {"ca": "".join(each.pem for each in case.anchors), "cert": "".join(each.pem for each in own),
                 "key": own[0].key_pem()}
        for name, text in texts.items():
            (directory / name).write_bytes((case.edit(text) if name in case.edited else text).encode())
        self.files = pki.Identity(*(directory / name for name in texts))
        self.client_port = free_port()
        self.server = server = Server(program, directory, [
            *self.files.server_flags(), *self.files.peer_flags(), *case.flags, "--log-level=debug",
            "--heartbeat-interval=10", "--election-timeout=50", "--strict-reconfig-check=false"])
        server.peer_scheme = "https"
        server.arguments.append(f"--listen-client-urls={server.url},https://127.0.0.1:{self.client_port}")
        if case.crl:
            (directory / "crl").write_bytes(case.crl)
            server.arguments += ["--client-crl-file=crl", "--peer-crl-file=crl"]
        self.refusals = []  # the server's log lines
        self.put_error = ""

    def verdict(self):
        accepted = {"T": self.tool_accepts()}
        try:
            if self.starts():
                accepted |= {"C": self.port_accepts(self.client_port),
                             "P": self.port_accepts(int(self.server.peer_address.split(":")[1]))}
                if accepted["C"] and accepted["T"] and self.case.troupe:
                    put = subprocess.run(self.put_command(self.client_port), capture_output=True, text=True,
                                         check=False)
                    self.put_error = "" if put.stdout == "OK\n" else f"put failed: {put.stderr}"
                accepted["D"] = self.dialer_accepts()
        finally:
            self.server.kill()
        return "".join(each for each in ALL if accepted.get(each))

    def starts(self):
        self.server.start()
        try:
            self.server.wait_ready()
        except ServerFailed:
            if self.server.running or not re.search("TLS|tls:|x509:", self.server.log_tail(3)):
                raise
        return self.server.running

    def context(self, protocol):
        context = ssl.SSLContext(protocol)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.set_ciphers("DEFAULT@SECLEVEL=0")
        context.load_cert_chain(self.presented)
        if TLS12[0] in self.case.flags:
            context.maximum_version = ssl.TLSVersion.TLSv1_2
        return context

    def put_command(self, port):
        return [self.tool, f"--endpoints=https://{self.case.host}:{port}", *self.files.ctl_flags(),
                *LONG_TIMEOUTS, "put", "a", "b"]

    def port_accepts(self, port):
        context = self.context(ssl.PROTOCOL_TLS_CLIENT)
        with socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS) as plain:
            own_address = f'"127.0.0.1:{plain.getsockname()[1]}"'
            try:
                with context.wrap_socket(plain) as connection:
                    connection.sendall(b"GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
                    if connection.recv(1):
                        return True
            except (ssl.SSLError, ConnectionError):
                pass
        pattern = f".*rejected connection.*{own_address}.*\n"
        line = wait_until(lambda: re.search(pattern, self.server.log_path.read_text()), self.server.log_tail)
        self.refusals.append(json.loads(line[0])["error"])
        return False

    def receives_data(self, listener, is_running):
        """Serves one connection, unless the program ends first."""
        wait_until(lambda: select.select([listener], [], [], 0.1)[0] or not is_running(), "a connection")
        if not select.select([listener], [], [], 0)[0]:
            return False
        context = self.context(ssl.PROTOCOL_TLS_SERVER)
        context.set_alpn_protocols(["h2"])
        with listener.accept()[0] as plain:
            plain.settimeout(PATIENCE_SECONDS)
            try:
                with context.wrap_socket(plain, server_side=True) as connection:
                    return bool(connection.recv(1))
            except (ssl.SSLError, ConnectionError):
                return False

    def tool_accepts(self):
        with socket.create_server(("127.0.0.1", 0)) as listener:
            with subprocess.Popen(self.put_command(listener.getsockname()[1]), stderr=subprocess.DEVNULL) as tool:
                try:
                    return self.receives_data(listener, lambda: tool.poll() is None)
                finally:
                    tool.kill()

    def dialer_accepts(self):
        with socket.create_server(("127.0.0.1", 0)) as listener:
            subprocess.check_output([self.tool, f"--endpoints={self.server.url}", *LONG_TIMEOUTS, "member", "add", "m2",
                                     "--learner", f"--peer-urls=https://{self.case.host}:{listener.getsockname()[1]}"])
            return self.receives_data(listener, lambda: True)


def judge_troupe(case, verdict, trial):
    if verdict != case.troupe:
        return f"expected '{case.troupe}'"
    if not all('subject "' in each and case.reason in each for each in trial.refusals):
        return f"a log line lacks the certificate or '{case.reason}'"
    return trial.put_error


def judge_etcd(case, verdict, trial):
    if verdict != case.etcd:
        return f"expected '{case.etcd}'"
    return "" if "CBC" in case.name else trial.put_error  # etcd serves only HTTP/1 with such a suite


def second_etcd():
    etcd = pathlib.Path(os.environ.get("SECOND_ETCD_BIN", "")).absolute()
    about = subprocess.check_output([etcd, "--version"], text=True) if etcd.is_file() else ""
    go = re.search(r"go1\.(\d+)", about)
    if not go or int(go[1]) < 26 or not etcd.with_name("etcdctl").exists():
        print("skipped: needs SECOND_ETCD_BIN, an etcd 3.6 that was built with Go 1.26 or later, and etcdctl beside it")
        sys.exit(namespaces.SKIPPED)
    return etcd, etcd.with_name("etcdctl")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="*", help="troupe and troupectl")
    parser.add_argument("--etcd", action="store_true", help="check the recorded verdicts against SECOND_ETCD_BIN")
    parser.add_argument("--sample", action="store_true", help="run only a few sets of each kind")
    parser.add_argument("--only", default="", metavar="REGEX", help="run the sets whose names match")
    options = parser.parse_args()
    programs, judge = options.programs, judge_troupe
    if options.etcd:
        programs, judge = second_etcd(), judge_etcd
    cases = [each for each in all_sets() if re.search(options.only, each.name)]
    if options.sample:
        by_name = {each.name: each for each in cases}
        cases = [by_name[name] for name in SAMPLE]
    if len(programs) != 2 or not cases:
        parser.error("needs two programs and at least one set")
    namespaces.enter()
    for name in [each for each in os.environ if each.lower().endswith("_proxy")]:
        del os.environ[name]
    dns = DnsServer()
    failures = 0
    for case in cases:
        dns.reset()
        dns.add_host(case.host.rstrip("."), "127.0.0.1")
        dns.records += [("1.0.0.127.in-addr.arpa", PTR, encode_name(each)) for each in case.reverse_names]
        pathlib.Path("/run/hosts").write_text(case.hosts_file + "\n")
        with tempfile.TemporaryDirectory(dir="/run") as directory:
            trial = Trial(case, [os.path.abspath(each) for each in programs], pathlib.Path(directory))
            try:
                verdict = trial.verdict()
                problem = judge(case, verdict, trial)
            except (OSError, ServerFailed, subprocess.CalledProcessError) as error:
                verdict, problem = "?", repr(error)
        if problem:
            failures += 1
            print(f"FAILED {case.name}: accepted at '{verdict}'; {problem}", *trial.refusals, sep="\n  ", flush=True)
    print(f"figure: {os.path.basename(programs[0])}: {len(cases) - failures} of {len(cases)} certificate sets pass")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
