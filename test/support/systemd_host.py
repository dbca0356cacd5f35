"""Debian hosts that run a real systemd, in namespaces and cgroups of their own. Needs root.

    systemd_host.require()                                # skips the test if this machine cannot run hosts
    with Testbed() as testbed:
        host = SystemdHost(testbed, "m1").boot()          # 10.0.0.1; the next host is 10.0.0.2
        host.copy_in("troupe.deb", "/root/troupe.deb")
        host.run("dpkg", "-i", "/root/troupe.deb")
        host.reboot()

The hosts of a testbed share a bridge that has no route out. They cannot change the machine's sysctls, mounts, clock or
modules. When the test ends, also by SIGKILL, their processes, cgroups and files are removed.

TROUPE_HOST_TREES names a directory that keeps the Debian trees for later runs.
"""

import fcntl
import hashlib
import itertools
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import uuid

import chroot
import host_cgroups
from deadlines import PATIENCE_SECONDS

BOOT = pathlib.Path(__file__).with_name("boot_host")
PACKAGES = ("systemd-sysv", "dbus", "libnss-systemd", "iproute2", "procps", "curl")
BRIDGE_ADDRESS = "10.0.0.254"
MASKED_UNITS = (
    # These would change the machine.
    "systemd-sysctl.service", "systemd-binfmt.service", "systemd-modules-load.service", "modprobe@.service",
    "proc-sys-fs-binfmt_misc.automount", "systemd-journald-audit.socket", "systemd-remount-fs.service",
    "systemd-pstore.service", "fstrim.timer", "e2scrub_all.timer", "e2scrub_reap.service", "dev-hugepages.mount",
    "sys-kernel-config.mount", "sys-kernel-debug.mount", "sys-kernel-tracing.mount", "sys-fs-fuse-connections.mount",
    # These have no use without a terminal or a network.
    "getty.target", "console-getty.service", "getty@.service", "apt-daily.timer", "apt-daily-upgrade.timer",
)


def skip(reason):
    print(f"skipped: {reason}")
    sys.exit(chroot.SKIPPED)


def require(*programs):
    """Ends the test as skipped unless this machine can run hosts, and has the programs."""
    chroot.require("pivot_root", "setsid", *programs)
    cgroups = host_cgroups.own()
    if host_cgroups.UNIFIED not in cgroups or not all(os.access(path, os.W_OK) for path in cgroups.values()):
        skip("needs writable cgroups, with a cgroup2 hierarchy")


def wait_until(condition, what, timeout=5 * PATIENCE_SECONDS, interval=0.5):
    """Returns the first true result of `condition`. An AssertionError from it counts as false."""
    deadline = time.monotonic() + timeout
    while True:
        try:
            if result := condition():
                return result
        except AssertionError as error:
            result = error
        if time.monotonic() > deadline:
            raise AssertionError(f"timed out after {timeout} s waiting for {what}; last result: {result}")
        time.sleep(interval)


class Testbed:
    """The bridge, the parent cgroups and the directory of some hosts. A context manager.

    `enter` is the prefix for a command of this machine that must reach the hosts, from BRIDGE_ADDRESS.
    """

    def __init__(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="troupe-testbed-"))
        self.cgroups = host_cgroups.children(host_cgroups.own(), self.directory.name)
        self.hosts = []
        self._links = itertools.count()
        # It is no descendant of the test, because ctest kills those on a timeout.
        self._cleaner = subprocess.Popen(
            ["setsid", "--fork", sys.executable, "-B", host_cgroups.__file__, self.directory, *self.cgroups.values()],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        host_cgroups.create(self.cgroups)
        for path in self.cgroups.values():
            if (path / "cpu.shares").exists():  # By default, all hosts together would weigh as much as one process.
                (path / "cpu.shares").write_text("4096")
        self._network = chroot.Network()
        self.enter = self._network.enter
        self._ip("link add bridge0 up type bridge", f"address add {BRIDGE_ADDRESS}/24 dev bridge0")

    def __enter__(self):
        return self

    def __exit__(self, *error):
        for host in self.hosts:
            host.crash()
        self._network.__exit__(*error)
        if output := self._cleaner.communicate()[0]:
            raise AssertionError(f"failed to clean up {self.directory}:\n{output}")
        assert not any(path.exists() for path in (self.directory, *self.cgroups.values()))

    def tree(self, *packages):
        """The directory of a Debian tree with systemd and `packages`. It is made once, and must not be changed."""
        trees = pathlib.Path(os.environ.get("TROUPE_HOST_TREES") or self.directory / "trees").resolve()
        trees.mkdir(parents=True, exist_ok=True)
        path = trees / hashlib.sha256(" ".join(sorted({*PACKAGES, *packages})).encode()).hexdigest()[:12]
        base = self.tree() if set(packages) - set(PACKAGES) else None
        with path.with_suffix(".lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not path.exists():
                partial = path.with_suffix(".partial")
                shutil.rmtree(partial, ignore_errors=True)
                tree = chroot.Chroot(base).copy(partial) if base else chroot.Chroot.create(partial)
                tree.install(*PACKAGES, *packages)
                tree.run("sh", "-ec", "apt-get clean; rm -rf /var/lib/apt/lists/* /usr/sbin/policy-rc.d")
                partial.rename(path)
        return path

    def connect(self, pid, mac):
        """Adds eth0 to the network namespace of a process."""
        link = f"veth{next(self._links)}"
        self._ip(f"link add {link} up master bridge0 type veth peer name eth0 address {mac} netns {pid}")

    def _ip(self, *commands):
        chroot.run(*self.enter, "ip", "-batch", "-", input="\n".join(commands) + "\n")


class SystemdHost:
    """A host whose files last across `stop`, `crash` and `boot`.

    `tree` is the result of Testbed.tree. `mounts` maps paths on the host to this machine's files or directories, which
    are mounted read-only. With `cgroup_v1`, the host sees the machine's v1 hierarchies, as a kubelet needs.
    """

    def __init__(self, testbed, name, tree=None, mounts=None, cgroup_v1=False):
        self.testbed = testbed
        self.name = name
        self.tree = tree or testbed.tree()
        self.mounts = dict(mounts or {})
        testbed.hosts.append(self)
        self.number = len(testbed.hosts)
        self.address = f"10.0.0.{self.number}"
        self.pid = None  # Of its systemd, as this machine sees it.
        self._unshare = None
        self._cgroups = host_cgroups.children(testbed.cgroups, name)
        self._v1_hierarchies = " ".join(self._cgroups).strip() if cgroup_v1 else ""
        self._directory = testbed.directory / name
        for part in ("upper/etc/systemd/system", "work", "root"):
            (self._directory / part).mkdir(parents=True)
        chroot.run("cp", "-a", self.tree / "var/lib", self._directory / "var-lib")
        upper = chroot.Chroot(self._directory / "upper")
        upper.write("/etc/hostname", f"{name}\n")
        upper.write("/etc/hosts", f"127.0.0.1 localhost\n{self.address} {name}\n")
        upper.write("/etc/resolv.conf", "nameserver 127.0.0.1\n")
        upper.write("/etc/machine-id", f"{uuid.uuid4().hex}\n")
        for unit in MASKED_UNITS:
            upper.path(f"/etc/systemd/system/{unit}").symlink_to("/dev/null")

    def boot(self, wait=True):
        """Starts the host. With `wait`, returns when all enabled units have started or failed."""
        assert not self._unshare, f"{self.name} is running"
        host_cgroups.create(self._cgroups)
        mounts = [path for target, source in self.mounts.items() for path in (pathlib.Path(source).resolve(), target)]
        log = self._directory / "boot.log"
        with log.open("w") as output:
            self._unshare = subprocess.Popen(
                ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--uts", "--ipc", "--net", BOOT, self.tree,
                 self._directory, f"{self.address}/24", self._v1_hierarchies, *mounts],
                stdin=subprocess.PIPE, stdout=output, stderr=output, env={"PATH": chroot.PATH}, start_new_session=True)
        children = pathlib.Path(f"/proc/{self._unshare.pid}/task/{self._unshare.pid}/children")
        self.pid = int(wait_until(children.read_text, "process 1", interval=0.02))
        for path in self._cgroups.values():
            (path / "cgroup.procs").write_text(str(self.pid))
        self.testbed.connect(self.pid, f"02:00:00:00:00:{self.number:02x}")
        self._unshare.stdin.write(b"\n")
        self._unshare.stdin.close()

        # Before boot_host has become systemd, a command could still run on the files of this machine.
        program = pathlib.Path(f"/proc/{self.pid}/comm")
        wait_until(lambda: self._unshare.poll() is not None or program.read_text() == "systemd\n", "systemd",
                   interval=0.05)
        assert self._unshare.poll() is None, f"{self.name} failed to boot:\n{log.read_text()}"
        states = ("running", "degraded") if wait else ("running", "degraded", "starting")
        wait_until(lambda: self.attempt("systemctl", "is-system-running").stdout.strip() in states,
                   f"{self.name} to boot", interval=0.2)
        return self

    def stop(self):
        """Shuts down cleanly, as `systemctl poweroff` does."""
        os.kill(self.pid, signal.SIGRTMIN + 4)
        self._wait_for_end()

    def crash(self):
        """Kills all of the host's processes at once. Unlike a power failure, this loses no written data."""
        if self._unshare:
            if self._unshare.poll() is None:
                os.kill(self.pid or self._unshare.pid, signal.SIGKILL)
            self._wait_for_end()

    def reboot(self, wait=True):
        self.stop()
        self.boot(wait)

    def _wait_for_end(self):
        self._unshare.wait(timeout=5 * PATIENCE_SECONDS)
        self._unshare = self.pid = None
        host_cgroups.remove(self._cgroups.values())

    def command(self, *command, env=None):
        """The command line that runs `command` on the host, as root in /, with only the variables in `env`."""
        assert self.pid, f"{self.name} is not running"
        variables = {"PATH": chroot.PATH, "HOME": "/root", "DEBIAN_FRONTEND": "noninteractive", **(env or {})}
        return list(map(str, [
            "nsenter", f"--target={self.pid}", "--mount", "--pid", "--uts", "--ipc", "--net", "--cgroup",
            "env", "-i", *(f"{name}={value}" for name, value in variables.items()), *command]))

    def attempt(self, *command, input="", env=None, timeout=10 * PATIENCE_SECONDS):
        """Runs a command to its end, and returns its subprocess.CompletedProcess."""
        return subprocess.run(self.command(*command, env=env), input=input, capture_output=True, text=True,
                              errors="replace", timeout=timeout)

    def run(self, *command, **options):
        """Returns a command's standard output. Raises AssertionError if it fails. Takes the options of `attempt`."""
        done = self.attempt(*command, **options)
        if done.returncode != 0:
            raise AssertionError(f"{self.name}: {command} ended with status {done.returncode}:\n"
                                 f"{done.stdout}{done.stderr}")
        return done.stdout

    def shell(self, script, **options):
        """Like `run`, for a bash script that ends at its first error."""
        return self.run("bash", "-e", "-o", "pipefail", "-c", script, **options)

    def write(self, path, text, mode=0o644):
        self.run("install", "-D", f"--mode={mode:o}", "/dev/stdin", path, input=text)

    def copy_in(self, source, path):
        """Copies a file or directory of this machine to `path`, with its mode, owned by root."""
        source = pathlib.Path(source)
        if source.is_dir():
            for child in source.iterdir():
                self.copy_in(child, f"{path}/{child.name}")
            return
        with source.open("rb") as file:
            mode = source.stat().st_mode & 0o777
            chroot.run(*self.command("install", "-D", f"--mode={mode:o}", "/dev/stdin", path), stdin=file)

    def copy_out(self, path, target):
        """Copies a file of the host to this machine."""
        with pathlib.Path(target).open("wb") as file:
            subprocess.run(self.command("cat", path), stdout=file, check=True)

    def journal(self, unit, *options):
        """The messages of a unit, from all boots."""
        self.run("journalctl", "--sync")
        return self.run("journalctl", "--no-pager", "--output=cat", f"--unit={unit}", *options)
