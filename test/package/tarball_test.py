"""Runs the tarball in a root directory that holds nothing else: no C library, /etc, /dev or /proc.

Usage: tarball_test.py BUILD_DIRECTORY|TARBALL [TEST...]
"""

import contextlib
import http.server
import os
import pathlib
import shutil
import ssl
import subprocess
import sys
import tempfile
import threading
import unittest

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS / name) for name in ("support", "faults", "apps/troupe")]
import namespaces
from chroot import run
from dns_server import DnsServer
from deadlines import PATIENCE_SECONDS
from minio_server import s3_environment
from pki import Authority
from server_process import wait_until

PROGRAMS = ["troupe", "troupe-bench", "troupe-lab", "troupectl"]
# The dynamic loader gives a meaning to each of these characters in a search path.
HOME = "/opt/any place: $LIB; ${ORIGIN}"
# Go's list, which has Debian, Fedora and RHEL, SUSE and Alpine.
CA_FILES = ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem",
            "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/cert.pem"]
# The `hosts` lines of Ubuntu and Fedora, whose modules are absent here.
NAME_SERVICES = ["files mdns4_minimal [NOTFOUND=return] dns", "files myhostname resolve [!UNAVAIL=return] dns"]


def setUpModule():
    global DIRECTORY, UNPACKED, DNS, CA
    DIRECTORY = pathlib.Path(unittest.enterModuleContext(tempfile.TemporaryDirectory()))
    tarball = SOURCE
    if SOURCE.is_dir():
        tarball = run(TESTS.parent / "deploy/package", "--from", SOURCE, "--output", DIRECTORY, "tarball").strip()
    (UNPACKED := DIRECTORY / "unpacked").mkdir()
    run("tar", "-xf", tarball, "--strip-components=1", "--no-same-owner", "-C", UNPACKED)
    DNS, CA = DnsServer(), Authority(DIRECTORY / "pki")


class EmptyRoot(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(dir=DIRECTORY)))
        shutil.copytree(UNPACKED, self.path(HOME), symlinks=True, copy_function=os.link)
        self.path("/work").mkdir()
        self.env = {"PATH": "/bin"}
        self.link("troupe", "troupe")
        self.link("troupectl", "troupectl")
        DNS.reset()

    def path(self, name):
        path = self.root / name.lstrip("/")
        path.parent.mkdir(parents=True, exist_ok=True)
        return path

    def link(self, name, program):
        self.path(f"/bin/{name}").symlink_to(f"..{HOME}/bin/{program}")

    def command(self, *command):
        return ["unshare", f"--root={self.root}", "--wd=/work", *command]

    def start(self, *command, **options):
        return subprocess.Popen(self.command(*command), executable=shutil.which("unshare"), env=self.env, text=True,
                                stdin=subprocess.DEVNULL, stderr=subprocess.STDOUT, **options)

    def call(self, *command, status=0):
        with self.start(*command, stdout=subprocess.PIPE) as process:
            output = process.stdout.read()
        self.assertEqual(process.returncode, status, output)
        return output

    @contextlib.contextmanager
    def running(self, *command, ready="ready to serve"):
        """Yields the process and its log, and expects a clean exit on SIGTERM."""
        with tempfile.NamedTemporaryFile(dir=DIRECTORY) as output, self.start(*command, stdout=output) as process:
            log = pathlib.Path(output.name).read_text
            try:
                wait_until(lambda: ready in log() or process.poll() is not None, log)
                self.assertIsNone(process.poll(), log())
                yield process, log
                process.terminate()
                self.assertEqual(process.wait(PATIENCE_SECONDS), 0, log())
            finally:
                process.kill()

    def assert_serves(self, *flags):
        self.assertEqual(self.call("troupectl", *flags, "put", "greeting", "hello"), "OK\n")
        self.assertEqual(self.call("troupectl", *flags, "get", "greeting"), "greeting\nhello\n")


class Starting(EmptyRoot):
    def test_each_program_starts(self):
        for program in PROGRAMS:
            self.assertIn(program, self.call(f"{HOME}/bin/{program}", "--help"))
            self.assertNotIn(".symtab", run("readelf", "--sections", UNPACKED / "libexec" / program))

    def test_the_lab_runs_a_program_against_a_cluster(self):
        self.path("/tmp").mkdir(exist_ok=True)
        output = self.call(f"{HOME}/bin/troupe-lab", "cluster", "--faults=none", "--", "troupectl", "put", "a", "b")
        self.assertIn("OK\n", output)
        self.assertEqual(list(self.path("/tmp").iterdir()), [])

    def test_a_snapshot_is_saved_restored_and_served_with_relative_paths(self):
        with self.running(f"..{HOME}/bin/troupe"):
            self.assert_serves()
            self.call("troupectl", "snapshot", "save", "backup.db")
        self.call("troupectl", "snapshot", "restore", "backup.db", "--data-dir=restored")
        self.assertTrue(self.path("/work/restored").is_dir())
        with self.running("troupe", "--data-dir=restored"):
            self.assertEqual(self.call("troupectl", "get", "greeting"), "greeting\nhello\n")

    def test_a_continuous_backup_is_stored_and_restored(self):
        self.path("/var/tmp").mkdir()
        with self.running("troupe"):
            self.assert_serves()
            with self.running("troupectl", "backup", "run", "--to=backup", ready="stored a base") as (_, log):
                wait_until(lambda: "the backup is up to date" in log(), log)
        self.call("troupectl", "backup", "restore", "--from=backup", "--data-dir=restored")
        self.assertEqual(list(self.root.rglob(".troupectl-*")), [])
        with self.running("troupe", "--data-dir=restored"):
            self.assertEqual(self.call("troupectl", "get", "greeting"), "greeting\nhello\n")

    def test_links_select_etcds_behaviour_and_process_name(self):
        links = {"etcd": "troupe", "store": "etcd", "etcdctl": "troupectl", "etcdutl": "troupectl"}
        for name, program in links.items():
            self.path(f"/bin/{name}").symlink_to(program)
        self.assertRegex(self.call("etcdctl", "version"), "^etcdctl version: 3")
        self.assertRegex(self.call("etcdutl", "version"), "^etcdutl version: 3")
        for called, shown in {"troupe": "troupe", "etcd": "etcd", "store": "troupe"}.items():
            with self.running(called) as (server, _):
                process = pathlib.Path(f"/proc/{server.pid}")
                self.assertEqual((process / "comm").read_text(), f"{shown}\n")
                self.assertEqual((process / "cmdline").read_text().split("\0")[0], called)
                self.assertEqual((process / "environ").read_text(), "PATH=/bin\0")

    def test_arguments_and_the_exit_status_pass_unchanged(self):
        with self.running("troupe"):
            self.call("troupectl", "put", "--", "--argv0", "")
            self.assertEqual(self.call("troupectl", "get", "--", "--argv0"), "--argv0\n\n")
            self.assertIn("Troupe Version", self.call("troupectl", "lock", "name", "--", "troupe", "--version"))
        self.assertIn("library-path", self.call("troupe", "--library-path", status=2))

    def test_libraries_of_the_system_are_not_loaded(self):
        self.env["LD_LIBRARY_PATH"] = "/other"
        for library in (UNPACKED / "lib").glob("*.so*"):
            for directory in ("/other", "/lib", "/lib64", "/usr/lib", f"/lib/{os.uname().machine}-linux-gnu"):
                self.path(f"{directory}/{library.name}").write_text("not a library")
        with self.running("troupe"):
            self.assert_serves()

    def test_a_copy_of_the_launcher_says_what_it_lacks(self):
        shutil.copy(UNPACKED / "bin/troupe", self.path("/bin/copy"))
        self.assertRegex(self.call("copy", status=127), "cannot run /bin/../lib/.*link to the program")

    def test_each_bundled_package_has_its_licence(self):
        licences = UNPACKED / "share/licenses"
        bundled = {line.split()[0] for line in (licences / "bundled-packages.txt").read_text().splitlines()}
        self.assertLess({"libc6", "libjemalloc2", "nlohmann-json3-dev", "node-diff"}, bundled)
        (runtime,) = bundled & {"gcc-runtime", "libstdc++6"}
        self.assertIn("GCC RUNTIME LIBRARY EXCEPTION", (licences / f"{runtime}.copyright").read_text())
        self.assertIn("GENERAL PUBLIC LICENSE", (licences / "GPL-3").read_text())
        self.assertEqual({path.stem for path in licences.glob("*.copyright")}, {"troupe", *bundled})
        self.assertIn("LESSER GENERAL PUBLIC LICENSE", (licences / "LGPL-2.1").read_text())
        self.assertIn("-sources.tar", (licences / "NOTICE").read_text())


class SystemFiles(EmptyRoot):
    def serving_tls_as(self, host):
        identity = CA.issue(host, hosts=[host])
        shutil.copy(identity.certificate, self.path("/work/server.pem"))
        shutil.copy(identity.key, self.path("/work/server.key"))
        return self.running("troupe", "--listen-client-urls=https://127.0.0.2:2379", "--cert-file=server.pem",
                            f"--advertise-client-urls=https://{host}:2379", "--key-file=server.key")

    def test_names_resolve_from_the_hosts_file(self):
        self.path("/etc/hosts").write_text("127.0.0.2 listed.test\n")
        shutil.copy(CA.certificate, self.path("/etc/pki/tls/certs/ca-bundle.crt"))
        with self.serving_tls_as("listed.test"):
            self.assert_serves("--endpoints=https://listed.test:2379")
        self.assertNotIn("listed.test", dict(DNS.queries))

    def test_names_and_service_records_resolve_through_dns(self):
        self.path("/etc/resolv.conf").write_text("nameserver 127.0.0.1\n")
        shutil.copy(CA.certificate, self.path("/work/ca.pem"))
        DNS.add_host("store.test", "127.0.0.2")
        DNS.add_service("_etcd-client-ssl._tcp.store.test", "store.test", 2379)
        with self.serving_tls_as("store.test"):
            self.assert_serves("--cacert=ca.pem", "--discovery-srv=store.test")
            for services in NAME_SERVICES:
                self.path("/etc/nsswitch.conf").write_text(f"hosts: {services}\n")
                self.assert_serves("--cacert=ca.pem", "--endpoints=https://store.test:2379")

    def serve_empty_bucket(self, host):
        """Returns the port of an https server that has no objects."""
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                status, body = 404, b"<Error><Code>NoSuchKey</Code></Error>"
                if "list-type" in self.path:
                    status, body = 200, b"<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>"
                self.send_response_only(status)
                self.send_header("Content-Length", len(body))
                self.send_header("Connection", "close")
                self.end_headers()
                self.wfile.write(body)

        identity, context = CA.issue(host, hosts=[host]), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(identity.certificate, identity.key)
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Handler))
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        self.addCleanup(server.shutdown)
        return server.server_port

    def test_s3_trusts_the_cas_of_each_distribution_and_no_others(self):
        self.path("/etc/resolv.conf").write_text("nameserver 127.0.0.1\n")
        DNS.add_host("s3.test", "127.0.0.1")
        url = f"https://s3.test:{self.serve_empty_bucket('s3.test')}"
        self.env |= s3_environment("127.0.0.1:1") | {"AWS_ENDPOINT_URL_S3": url, "AWS_MAX_ATTEMPTS": "1",
                                                     "AWS_SHARED_CREDENTIALS_FILE": ""}
        other = Authority(self.root / "other")
        for file in CA_FILES:
            for authority, expected in ((CA, "no continuous backup"), (other, "peer certificate")):
                shutil.copy(authority.certificate, self.path(file))
                with self.subTest(file):
                    self.assertIn(expected, self.call("troupectl", "backup", "list", "--from=s3://bucket/x", status=1))
            self.path(file).unlink()

    def test_times_are_in_the_zone_of_the_system(self):
        def listing():
            return self.call("troupectl", "backup", "list", "--from=backup")

        shutil.copytree(TESTS / "backup/format_1", self.path("/work/backup"))
        self.assertRegex(listing(), r"\d(Z|\+00:00) to ")
        shutil.copy("/usr/share/zoneinfo/Asia/Kolkata", self.path("/etc/localtime"))
        self.assertIn("+05:30 to ", listing())
        shutil.copy("/usr/share/zoneinfo/Asia/Tokyo", self.path("/usr/share/zoneinfo/Asia/Tokyo"))
        self.env["TZ"] = "Asia/Tokyo"
        self.assertIn("+09:00 to ", listing())


if __name__ == "__main__":
    namespaces.enter()
    SOURCE = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main()
