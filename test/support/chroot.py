"""A minimal Debian root file system, and commands that run in it. Needs root.

Each command gets its own mount and process namespaces, so nothing stays mounted or running after it.
TROUPE_CHROOT_BASE names the result of an earlier `debootstrap --variant=minbase`, which is then copied instead. That is
for Debian 12. TROUPE_CHROOT_BASE_TRIXIE, and so on, do the same for other suites.
"""

import os
import pathlib
import shutil
import signal
import subprocess
import sys

from deadlines import PATIENCE_SECONDS
from server_process import DIE_WITH_PARENT

SKIPPED = 77  # ctest: SKIP_RETURN_CODE
SUITE = "bookworm"
TOOLCHAIN = pathlib.Path(__file__).resolve().parents[2] / "deploy/toolchain"
# This machine's own certificate authorities and mirrors, which package managers need behind a proxy.
SITE_SETTINGS = ("usr/local/share/ca-certificates/*.crt", "etc/pip.conf")
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


def run(*command, **options):
    """Returns the command's output, with its errors. Raises AssertionError if it fails."""
    done = subprocess.run(list(map(str, command)), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          **options)
    if done.returncode != 0:
        raise AssertionError(f"{command} ended with status {done.returncode}:\n{done.stdout}")
    return done.stdout


def archive(label):
    """This machine's URI of the Debian archive that has the label, or None. An archive holds all suites."""
    if not shutil.which("apt-get"):
        return None
    listing = run("apt-get", "indextargets", "--format", "$(REPO_URI)", f"Label: {label}", "Created-By: Packages")
    return min(listing.split(), default=None)


def apt_sources(suite=SUITE):
    """The sources for a suite of Debian, as (URI, suite) pairs."""
    pairs = [(mirror(), suite)]
    if suite != "sid":
        pairs += [(mirror(), f"{suite}-updates"), (archive("Debian-Security"), f"{suite}-security")]
    return [pair for pair in pairs if pair[0]]


def mirror():
    return archive("Debian")


def require(*programs):
    """Ends the test as skipped unless this machine can make chroots and has the programs."""
    needed = ["unshare", "nsenter", "ip", *programs, *([] if os.environ.get("TROUPE_CHROOT_BASE") else ["debootstrap"])]
    if os.geteuid() != 0:
        reason = "needs root"
    elif missing := [name for name in needed if not shutil.which(name)]:
        reason = f"needs {', '.join(missing)}; run deploy/setup test/packages-long.txt"
    elif subprocess.run(["unshare", "--net", "--mount", "--pid", "--fork", "--mount-proc", "true"]).returncode:
        reason = "cannot create namespaces"
    elif not mirror():
        reason = "apt has no package index of Debian; on Debian, run apt-get update"
    else:
        return
    print(f"skipped: {reason}")
    sys.exit(SKIPPED)


class Network:
    """A network namespace with only a loopback device. A context manager."""

    def __init__(self):
        self._holder = subprocess.Popen(["unshare", "--net", "sh", "-ec", "ip link set lo up; echo up; exec cat"],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        if self._holder.stdout.readline() != "up\n":
            raise AssertionError("failed to create a network namespace")
        self.pid = self._holder.pid
        self.enter = ["nsenter", f"--net=/proc/{self.pid}/ns/net"]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._holder.communicate()


class Chroot:
    def __init__(self, root):
        self.root = pathlib.Path(root)

    @classmethod
    def create(cls, root, suite=SUITE):
        """Creates a minimal Debian in the new directory `root`. Its packages start no services."""
        if base := os.environ.get("TROUPE_CHROOT_BASE" + ("" if suite == SUITE else f"_{suite.upper()}")):
            chroot = cls(base).copy(root)
        else:
            run("unshare", "--mount", "debootstrap", "--variant=minbase", suite, root, mirror())
            chroot = cls(root)
        chroot.write("/usr/sbin/policy-rc.d", "#!/bin/sh\nexit 101\n").chmod(0o755)
        chroot.write("/etc/apt/sources.list", "".join(f"deb {uri} {name} main\n" for uri, name in apt_sources(suite)))
        chroot.write("/etc/apt/apt.conf.d/90host", run("apt-config", "dump", "--no-empty", "Acquire::http",
                                                       "Acquire::Check-Valid-Until", "Acquire::Check-Date"))
        chroot.write("/etc/dpkg/dpkg.cfg.d/no-fsync", "force-unsafe-io\n")
        for name in ("/etc/hosts", "/etc/resolv.conf"):
            chroot.write(name, pathlib.Path(name).read_text())
        return chroot

    def copy(self, root):
        run("cp", "-a", self.root, root)
        return Chroot(root)

    def path(self, name):
        return self.root / str(name).lstrip("/")

    def write(self, name, text):
        path = self.path(name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def command(self, *command, user="0:0", env=None, network=None, online=False, pivot=False):
        """The command line that runs `command` in the chroot, with only the variables in `env`.

        It runs in the Network `network`, else in this machine's network if `online`, else without a network.
        With `pivot`, the tree becomes the root of the mount namespace, so that the command can create user namespaces.
        SIGKILL to the started process ends the command; `terminate` sends it SIGTERM.
        """
        variables = {"PATH": PATH, "DEBIAN_FRONTEND": "noninteractive", **(env or {})}
        isolation = network.enter if network else [] if online else ["unshare", "--net"]
        pivot_root = 'mount --rbind "$0" "$0"; cd "$0"; pivot_root . .; umount --lazy .; exec "$@"'
        change_root = ["sh", "-ec", pivot_root, self.root] if pivot else []
        # The shell stays as process 1: a change of user would clear the signal that --kill-child relies on.
        return list(map(str, [
            *DIE_WITH_PARENT, *isolation, "unshare", "--mount", "--pid", "--fork", "--kill-child",
            f"--mount-proc={self.root}/proc", "sh", "-c", '"$@"; exit $?', "sh",
            *change_root, "chroot", f"--userspec={user}", "/" if pivot else self.root,
            "/usr/bin/env", "-i", *(f"{name}={value}" for name, value in variables.items()), *command]))

    def run(self, *command, **options):
        """Runs a command to its end. Takes the options of `command`."""
        return run(*self.command(*command, **options), stdin=subprocess.DEVNULL)

    def install(self, *packages):
        """Installs packages, or .deb files inside the chroot, with their dependencies but not their recommendations."""
        self.run("apt-get", "update", "-o", "Acquire::Languages=none", online=True)
        return self.run("apt-get", "install", "-y", "--no-install-recommends", *packages, online=True)

    def copy_site_settings(self):
        for path in (path for pattern in SITE_SETTINGS for path in pathlib.Path("/").glob(pattern)):
            self.write(path, path.read_text())

    def install_toolchain(self):
        """Installs the compiler, CMake and Python that Troupe needs. Needs micromamba on this machine."""
        self.copy_site_settings()
        for program in (shutil.which("micromamba"), TOOLCHAIN):
            shutil.copy(program, self.path("/usr/local/sbin"))
        self.run("sh", "-ec", "toolchain /opt/toolchain; rm /usr/local/sbin/micromamba", online=True)


def terminate(process):
    """Sends SIGTERM to a program that was started from Chroot.command, and returns its exit status."""
    pid = process.pid
    for _ in ("unshare", "sh"):
        pid = int(pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()[0])
    os.kill(pid, signal.SIGTERM)
    return process.wait(timeout=2 * PATIENCE_SECONDS)
