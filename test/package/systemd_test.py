"""Runs the Debian packages and an installation from source under systemd, with the manual's commands. Needs root.

Usage: systemd_test.py ROOT BUILD_DIRECTORY [TEST...]

TROUPE_PACKAGES names the result of an earlier `deploy/package deb`, which is then used instead of packing again.
"""

import json
import os
import pathlib
import re
import shutil
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import program_image
import systemd_host
from chroot import run
from deadlines import LONG_TIMEOUTS, PATIENCE_SECONDS
from minio_server import ACCESS_KEY, SECRET_KEY
from pki import Authority
from systemd_host import SystemdHost, Testbed, wait_until

UNITS = ("troupe", "troupe-backup")
DEBS = "/root/build/packages"


def setUpModule():
    global FILES, PACKAGES, DEPENDENCIES
    FILES = unittest.enterModuleContext(Testbed()).directory
    os.environ.setdefault("TROUPE_HOST_TREES", str(FILES / "trees"))
    PACKAGES = pathlib.Path(os.environ.get("TROUPE_PACKAGES", FILES / "packages"))
    if not PACKAGES.exists():
        run(ROOT / "deploy/package", "--from", BUILD, "--output", PACKAGES, "deb")
    needed = ",".join(run("dpkg-deb", "--field", deb(name), "Depends") for name in ("troupe-server", "troupectl"))
    DEPENDENCIES = {"sudo", *(each.split()[0] for each in needed.split(","))}


def deb(name):
    (path,) = PACKAGES.glob(f"{name}_*.deb")
    return path


def page(name):
    return (ROOT / "docs/operate" / name).read_text()


def block(name, text):
    """The first code block of a page of the manual that contains `text`."""
    return next(each for each in re.findall(r"(?ms)^```\w*\n(.*?)^```", page(name)) if text in each)


def settings(name, text):
    """The unit settings in the table row that contains `text`."""
    (row,) = (line for line in page(name).splitlines() if line.startswith("|") and text in line)
    return re.findall(r"`(\w+=[^`]+)`", row)


class Host(SystemdHost):
    def as_written(self, name, text):
        return self.shell("cd /root\n" + block(name, text), env={"SUDO_EDITOR": "true"})

    def install(self, *names):
        return self.shell("apt-get -y install " + " ".join(f"{DEBS}/{name}_*.deb" for name in names))

    def systemctl(self, *arguments):
        return self.run("systemctl", *arguments)

    def show(self, unit, *names):
        return tuple(self.systemctl("show", "--value", "--property", name, unit).strip() for name in names)

    def edit(self, unit, *lines):
        self.write("/root/override", "\n".join(["[Service]", *lines, ""]))
        # `systemctl edit` needs a terminal.
        self.run("script", "-qec", f"systemctl edit {unit}", "/dev/null", env={"SYSTEMD_EDITOR": "cp /root/override"})

    def configure(self, *lines):
        self.write("/etc/default/troupe", "\n".join([*lines, ""]))

    def ctl(self, *arguments):
        return self.run("troupectl", *LONG_TIMEOUTS, *arguments)

    def value(self, key="greeting"):
        return wait_until(lambda: [self.ctl("get", key, "--print-value-only").strip()], "a read")[0]

    def exists(self, path):
        return self.attempt("ls", "-d", path).returncode == 0

    def wait_for_log(self, unit, text):
        wait_until(lambda: text in self.journal(unit), f"{unit} to log {text}")

    def wait_for_backup(self, *flags, address="127.0.0.1"):
        """Puts a key, and waits until the backup has it."""
        revision = json.loads(self.ctl("put", "mark", "x", "-w", "json", *flags))["header"]["revision"]

        def is_stored():
            stored = re.search(r"(?m)^troupe_backup_revision (\S+)", self.run("curl", "-sS", f"{address}:2382/metrics"))
            assert float(stored[1]) >= revision, self.journal("troupe-backup")
            return True

        wait_until(is_stored, "the backup")


class Case(unittest.TestCase):
    def setUp(self):
        self.testbed = self.enterContext(Testbed())

    def host(self, name="n1", packages=(), mounts=None):
        tree = self.testbed.tree(*sorted(DEPENDENCIES), *packages)
        return Host(self.testbed, name, tree, {DEBS: PACKAGES, **(mounts or {})}).boot()

    def running_host(self):
        """Returns a host whose member has the key `greeting`."""
        host = self.host()
        host.as_written("installing.md", "systemctl enable --now troupe")
        return host

    def assert_serves_and_backs_up(self, host):
        self.assertEqual(host.value(), "hello")
        host.wait_for_backup()
        for unit in UNITS:
            self.assertEqual(host.run("ps", "-o", "user:20=", *host.show(unit, "MainPID")), f"{unit}\n")
            self.assertEqual(host.run("stat", "-c", "%F %U %a", f"/var/lib/{unit}"), f"directory {unit} 700\n")
            self.assertRegex(host.run("cat", "/etc/passwd"), f"(?m)^{unit}:")

    def assert_fails_for_good(self, host, unit, status, text):
        host.attempt("systemctl", "restart", unit)
        wait_until(lambda: host.show(unit, "ActiveState") == ("failed",), f"{unit} to fail", timeout=PATIENCE_SECONDS)
        self.assertEqual(host.show(unit, "ExecMainStatus"), (str(status),))
        self.assertIn(text, host.journal(unit, *(["-p", "err"] if unit == "troupe" else [])))


class Packages(Case):
    def test_survives_signals_a_reboot_and_a_crash(self):
        host = self.running_host()
        host.as_written("backup-targets.md", "systemctl enable")
        first = host.show("troupe", "MainPID")
        host.systemctl("kill", "--signal=HUP", "troupe")
        self.assert_serves_and_backs_up(host)
        self.assertEqual(host.show("troupe", "MainPID"), first)
        for event in (lambda: host.systemctl("kill", "--signal=KILL", *UNITS), host.reboot,
                      lambda: (host.crash(), host.boot())):
            event()
            self.assert_serves_and_backs_up(host)
        # systemctl queues one job after the other, and the backup needs the server for its last read.
        for unit in reversed(UNITS):
            host.systemctl("stop", unit)
            self.assertEqual(host.show(unit, "ActiveState", "Result"), ("inactive", "success"), host.journal(unit))
            self.assertEqual(host.run("systemd-analyze", "verify", "--man=no", f"{unit}.service"), "")
            print(host.run("systemd-analyze", "security", "--threshold=24", unit).splitlines()[-1])

    def test_removal_and_purge_stop_the_units_and_keep_the_data(self):
        host = self.host()
        host.install("troupe-server", "troupectl")
        for unit in UNITS:
            self.assertEqual(host.show(unit, "ActiveState", "UnitFileState"), ("inactive", "disabled"))
        host.run("apt-get", "-y", "purge", "troupe-server", "troupectl")
        self.assertFalse(host.exists("/var/lib/troupe"))
        host.as_written("installing.md", "systemctl enable --now troupe")
        host.as_written("backup-targets.md", "systemctl enable")
        for action in ("remove", "purge"):
            self.assert_serves_and_backs_up(host)
            host.run("apt-get", "-y", action, "troupe-server", "troupectl")
            for unit in UNITS:
                self.assertEqual(host.show(unit, "ActiveState", "LoadState"), ("inactive", "not-found"),
                                 host.journal(unit, "-n", "8"))
            for path in ("/etc/default/troupe", "/var/cache/troupe-backup",
                         *(f"/etc/systemd/system/multi-user.target.wants/{unit}.service" for unit in UNITS)):
                self.assertEqual(host.exists(path), action == "remove")
            host.install("troupe-server", "troupectl")
            host.systemctl("start", *UNITS)
        self.assert_serves_and_backs_up(host)
        self.assertEqual(host.journal("troupe-backup").count("stored a base"), 1)

    def earlier_packages(self):
        """Repacks the packages with a lower version."""
        for name in ("troupe-server", "troupectl"):
            tree = self.testbed.directory / name
            run("dpkg-deb", "--raw-extract", deb(name), tree)
            run("sed", "-i", "s/^Version: .*/Version: 0.1.0-1/", tree / "DEBIAN/control")
            run("dpkg-deb", "-Znone", "--build", tree)
            yield self.testbed.directory / f"{name}.deb"

    def test_upgrade_restarts_the_units_and_keeps_settings_and_data(self):
        host = self.host(mounts={f"/earlier/{path.name}": path for path in self.earlier_packages()})
        host.shell("dpkg -i /earlier/*.deb; echo ETCD_NAME=kept >>/etc/default/troupe")
        host.systemctl("enable", "--now", *UNITS)
        host.ctl("put", "greeting", "hello")
        host.wait_for_backup()
        before = {host.show(unit, "MainPID") for unit in UNITS}
        host.install("troupe-server", "troupectl")
        self.assertFalse(before & {host.show(unit, "MainPID") for unit in UNITS})
        self.assert_serves_and_backs_up(host)
        self.assertIn(", kept, ", host.ctl("member", "list"))
        host.reboot()
        self.assert_serves_and_backs_up(host)
        self.assertEqual(host.journal("troupe-backup").count("stored a base"), 1)

    def test_migration_from_debians_etcd(self):
        host = self.host(packages=["etcd-server", "etcd-client"])
        host.install("troupe-server", "troupectl")
        host.ctl("put", "greeting", "hello")
        host.as_written("migration.md", "systemctl stop etcd")
        host.install("troupe-etcd")
        host.systemctl("enable", "--now", "troupe")
        host.reboot()
        self.assertEqual(host.run("etcdctl", "get", "greeting"), "greeting\nhello\n")
        self.assertIn("Troupe Version", host.run("etcd", "--version"))


class Source(Case):
    def source_host(self):
        if not (FILES / "source").exists():
            run("env", f"DESTDIR={FILES / 'source'}", "cmake", "--install", BUILD, "--prefix=/usr/local",
                "--component=programs", "--strip")
            program_image.copy_runtime(FILES / "source/usr/local/bin/troupe", FILES / "source/usr/local/lib")
        host = self.host(mounts={"/source": FILES / "source/usr/local"})
        host.run("cp", "-r", "/source/.", "/usr/local")
        host.run("ldconfig")
        return host

    def test_first_installation(self):
        host = self.source_host()
        host.as_written("operations.md", "systemd-sysusers")
        host.as_written("operations.md", "systemctl enable --now troupe")
        host.as_written("backup-targets.md", "systemctl enable")
        host.ctl("put", "greeting", "hello")
        host.reboot()
        self.assert_serves_and_backs_up(host)


class Restores(Case):
    def test_every_way_to_restore_as_root_starts(self):
        host = self.running_host()
        host.as_written("backup-targets.md", "systemctl enable")
        host.wait_for_backup()
        host.ctl("snapshot", "save", "/root/backup.db")
        host.ctl("put", "greeting", "later")
        host.as_written("operations.md", "mv /var/lib/troupe")
        self.assertEqual(host.value(), "hello")
        host.shell("""systemctl stop troupe troupe-backup; rm -rf /var/lib/troupe/*
                      troupectl snapshot restore /root/backup.db --data-dir=/var/lib/troupe
                      troupectl defrag --data-dir=/var/lib/troupe; systemctl start troupe""")
        self.assertEqual(host.value(), "hello")
        host.shell("systemctl stop troupe; rm -rf /var/lib/troupe; systemctl start troupe")
        self.assertEqual(host.value(), "")

    def test_backup_continues_after_a_restore_from_it(self):
        host = self.running_host()
        host.as_written("backup-targets.md", "systemctl enable")
        host.wait_for_backup()
        host.shell("""systemctl stop troupe; rm -rf /var/lib/troupe/*
                      troupectl backup restore --from=/var/lib/troupe-backup --data-dir=/var/lib/troupe
                      systemctl start troupe""")
        self.assert_serves_and_backs_up(host)
        self.assertIn("started a new timeline", host.journal("troupe-backup"))


class Errors(Case):
    def test_permanent_errors_fail_the_unit(self):
        host = self.running_host()
        host.write("/etc/troupe.yml", "name: n1\n")
        for line, text in [("ETCD_QUOTA_BACKEND_BYTES=much", "much"),
                           ("ETCD_CONFIG_FILE=/etc/troupe.yml", "set --data-dir")]:
            host.configure(line)
            self.assert_fails_for_good(host, "troupe", 78, text)
        host.configure()
        host.shell("chown -R root: /var/lib/troupe/*")
        self.assert_fails_for_good(host, "troupe", 78, "wrong owner")
        host.shell(re.search(r'run: (chown [^"]+)', host.journal("troupe"))[1])
        self.assertNotIn('"level":"info"', host.as_written("operations.md", "systemctl enable --now troupe"))
        self.assertEqual(host.value(), "hello")

    def test_member_starts_once_its_port_and_its_disk_are_free(self):
        host = self.running_host()
        host.shell("""systemctl stop troupe; mount -t tmpfs -o size=512m,mode=700 tmpfs /var/lib/troupe
                      fallocate -l 512M /var/lib/troupe/filler
                      systemd-run --unit=rival --service-type=notify troupe gateway start --listen-addr=127.0.0.1:2379 \
                        --endpoints=127.0.0.1:1
                      systemctl start --no-block troupe""")
        host.wait_for_log("troupe", "in use")
        host.systemctl("stop", "rival")
        host.wait_for_log("troupe", "No space left on device")
        host.run("rm", "/var/lib/troupe/filler")
        wait_until(lambda: host.ctl("put", "k", "v"), "a write")


class Sandbox(Case):
    def test_tls_keys_a_low_port_and_other_directories(self):
        host = self.host()
        host.install("troupe-server", "troupectl")
        own = Authority(self.testbed.directory / "pki").issue("n1")
        for path, name in [(own.ca, "ca.crt"), (own.certificate, "n1.crt"), (own.key, "n1.key")]:
            host.copy_in(path, f"/root/{name}")
        host.as_written("operations.md", "install -m 640")
        host.shell("install -d -o troupe /srv/troupe; install -d -o troupe-backup /srv/backup")
        drop_in = [line for text in ("ReadWritePaths=", "LogsDirectory=", "AmbientCapabilities=")
                   for line in settings("operations.md", text)]
        volume = ["[Unit]", re.search(r"`(RequiresMountsFor=.*?)`", page("operations.md"))[1]]
        host.edit("troupe", *drop_in, *volume)
        variables = ["ETCD_DATA_DIR=/srv/troupe", "ETCD_LOG_OUTPUTS=stderr,/var/log/troupe/log",
                     "ETCD_LISTEN_CLIENT_URLS=https://localhost:443,unix:///run/troupe/socket",
                     "ETCD_ADVERTISE_CLIENT_URLS=https://localhost:443", "ETCD_CERT_FILE=/etc/troupe/n1.crt",
                     "ETCD_TRUSTED_CA_FILE=/etc/troupe/ca.crt", "ETCD_SNAPSHOT_FORMAT=etcd"]
        host.configure(*variables, "ETCD_KEY_FILE=/etc/troupe/n1.key")
        host.systemctl("start", "troupe")
        tls = ["--endpoints=https://localhost:443", "--cacert=/root/ca.crt", "--cert=/root/n1.crt",
               "--key=/root/n1.key"]
        for command in (["put", "greeting", "hello"], ["defrag"], ["snapshot", "save", "/root/backup.db"]):
            host.ctl(*tls, *command)
        self.assertEqual(host.ctl("--endpoints=unix:///run/troupe/socket", "get", "greeting"), "greeting\nhello\n")
        self.assertIn("ready to serve", host.run("cat", "/var/log/troupe/log"))

        host.run("chmod", "600", "/etc/troupe/n1.key")
        host.configure(*variables)
        host.edit("troupe", *drop_in, *settings("operations.md", "LoadCredential="))
        host.systemctl("restart", "troupe")
        credential = "\n".join(settings("backup-targets.md", "LoadCredential="))
        host.edit("troupe-backup", "ReadWritePaths=/srv/backup", credential.replace("PATH", "/etc/troupe/n1.key"))
        host.write("/etc/default/troupe-backup", "BACKUP_TO=/srv/backup\nETCDCTL_ENDPOINTS=https://localhost:443\n"
                   "ETCDCTL_CACERT=/etc/troupe/ca.crt\nETCDCTL_CERT=/etc/troupe/n1.crt\n")
        host.systemctl("start", "troupe-backup")
        host.wait_for_backup(*tls)
        self.assertTrue(host.exists("/srv/backup/bases"))


class Cluster(Case):
    def start_members(self, *drop_in, variables=(), mounts=None, pause=0):
        hosts = [self.host(f"n{number}", mounts=mounts) for number in (1, 2, 3)]
        first, others = block("operations.md", "ETCD_LISTEN_PEER_URLS").split("ETCD_INITIAL_CLUSTER=")
        for host in hosts:
            host.install("troupe-server", "troupectl")
            host.configure(first.replace("n1", host.name).replace("10.0.0.1", host.address),
                           f"ETCD_INITIAL_CLUSTER={others}", *variables)
            if drop_in:
                host.edit("troupe", *drop_in)
        with ThreadPoolExecutor() as pool:
            starts = []
            for host in hosts:
                starts.append(pool.submit(host.as_written, "operations.md", "systemctl enable --now troupe"))
                time.sleep(pause)
        for start in starts:
            start.result()
        self.endpoints = "--endpoints=" + ",".join(f"{host.address}:2379" for host in hosts)
        wait_until(lambda: hosts[0].ctl(self.endpoints, "endpoint", "health") is not None, "three healthy members")
        return hosts

    def test_backup_to_s3(self):
        if not (minio := os.environ.get("MINIO") or shutil.which("minio")):
            self.skipTest("needs minio in PATH or in MINIO")
        first, second, _ = self.start_members(mounts={"/opt/minio": minio})
        second.shell(f"""mkdir -p /var/lib/minio/backups
            systemd-run -E MINIO_ROOT_USER={ACCESS_KEY} -E MINIO_ROOT_PASSWORD={SECRET_KEY} -E MINIO_UPDATE=off \
              -E HOME=/root /opt/minio server --quiet /var/lib/minio""")
        variables = block("backup-targets.md", "BACKUP_TO=s3").replace("...", ACCESS_KEY, 1).replace("...", SECRET_KEY)
        first.write("/etc/default/troupe-backup", f"{variables}AWS_ENDPOINT_URL=http://{second.address}:9000\n", 0o600)
        first.as_written("backup-targets.md", "systemctl enable")
        second.wait_for_log("troupe", "ready to serve")
        first.wait_for_backup(self.endpoints, address=first.address)
        self.assertTrue(second.exists("/var/lib/minio/backups/prod/bases"))

    def test_rejoin_logs_no_error_and_a_removed_member_stays_down(self):
        # The first member waits for the last one for longer than the watchdog's timeout.
        first, _, third = self.start_members("WatchdogSec=8", variables=["ETCD_AUTO_REJOIN=true"], pause=6)
        self.assertEqual(first.show("troupe", "NRestarts"), ("0",))
        first.ctl(self.endpoints, "put", "greeting", "hello")
        third.shell("systemctl stop troupe; rm -rf /var/lib/troupe; systemctl start troupe")
        wait_until(lambda: "hello" in third.ctl(f"--endpoints={third.address}:2379", "get", "greeting"), "the rejoin")
        self.assertNotIn('"level":', third.journal("troupe", "-p", "err"))
        wait_until(lambda: first.ctl(f"--endpoints={first.address}:2379", "member", "remove", "n3"), "the removal")
        wait_until(lambda: third.show("troupe", "ActiveState") == ("inactive",), "the exit")
        third.run("sed", "-i", "/AUTO_REJOIN/d", "/etc/default/troupe")
        third.attempt("systemctl", "start", "troupe")
        # If its log lacks the removal, the member starts, and a peer tells it again.
        wait_until(lambda: third.show("troupe", "ActiveState", "ExecMainStatus")
                   in [("failed", "78"), ("inactive", "0")], "the second exit", timeout=PATIENCE_SECONDS)
        self.assertIn("permanently removed", third.journal("troupe", "-p", "warning", "-n", "10"))

    def test_watchdog_spares_members_that_are_busy_starved_or_waiting(self):
        timeout = 5
        hosts = self.start_members(f"WatchdogSec={timeout}", variables=[f"ETCD_QUOTA_BACKEND_BYTES={512 << 20}"])
        first, second, third = hosts
        first.install("troupe-tools")
        two = f"--endpoints={first.address}:2379,{second.address}:2379"
        third.systemctl("stop", "troupe")
        first.shell(f"troupe-bench put {two} --total=150 --value-size=1000000 --streams=2 --connections=2")
        first.ctl(two, "defrag")
        oldest = "/var/lib/troupe/log/0000000000000001.seg"
        wait_until(lambda: not (first.exists(oldest) or second.exists(oldest)), "log compaction")
        first.run("systemd-run", "--unit=load", "troupe-bench", "put", two, "--duration=600", "--timeout=120")
        third.systemctl("start", "troupe")
        third.wait_for_log("troupe", "applied snapshot")
        # The member shares one CPU with 20 busy loops.
        (pid,) = second.show("troupe", "MainPID")
        cpu = min(os.sched_getaffinity(0))
        second.shell(f"""taskset -apc {cpu} {pid}; for _ in $(seq 20); do
            taskset -c {cpu} timeout {3 * timeout} sh -c 'while :; do :; done' & done; wait""")
        self.assertEqual(first.show("load", "ActiveState"), ("active",), first.journal("load"))
        for host in hosts[:2]:
            host.systemctl("stop", "troupe")
        third.systemctl("restart", "troupe")
        time.sleep(2 * timeout)
        for host in hosts:
            self.assertIn("sending keep-alive pings", host.journal("troupe"))
            self.assertNotRegex(host.journal("troupe"), "Watchdog timeout|Failed with result")


class Watchdog(Case):
    def test_restarts_a_frozen_member(self):
        host = self.running_host()
        (setting,) = settings("operations.md", "WatchdogSec=")
        host.edit("troupe", setting.replace("60", "3"), "TimeoutAbortSec=1")
        host.systemctl("restart", "troupe")
        host.systemctl("kill", "--signal=STOP", "troupe")
        host.wait_for_log("troupe", "Watchdog timeout")
        self.assertEqual(host.value(), "hello")


if __name__ == "__main__":
    ROOT, BUILD = (pathlib.Path(sys.argv.pop(1)).resolve() for _ in range(2))
    systemd_host.require()
    unittest.main(verbosity=2)
