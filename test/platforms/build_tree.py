"""Another release or architecture of Debian in a chroot, in which a user with sudo builds this source tree."""

import os
import pathlib
import shlex
import subprocess
import tempfile

import chroot

ROOT = pathlib.Path(__file__).resolve().parents[2]
CLONE = "/home/builder/troupe"
SUITES = {"debian13": "trixie", "arm64": "sid", "clang": "trixie", "sid": "sid"}
# Only sid has a cross compiler of GCC 16.
PACKAGES = {"arm64": ["g++-aarch64-linux-gnu"]}
# What a login has, beside the /proc that Chroot.command mounts.
MOUNTS = ("mount -t devpts -o ptmxmode=666 devpts /dev/pts; mount -t tmpfs tmpfs /dev/shm; "
          "mount -t sysfs -r sysfs /sys; mount --mkdir -t tmpfs tmpfs /dev/net; "
          "mknod -m 666 /dev/net/tun c 10 200")


class BuildTree:
    """The chroot for a key of SUITES, in `directory`. If TROUPE_PLATFORM_TREES is set, it is in that directory instead,
    where it outlives the tests, so that the next run compiles only what has changed."""

    def __init__(self, directory, name):
        self.name = name
        self.system = chroot.Chroot(pathlib.Path(os.environ.get("TROUPE_PLATFORM_TREES") or directory).resolve() / name)

    def prepare(self):
        """Creates the chroot unless it exists, and copies the source files into it."""
        root = self.system.root
        if not root.exists():
            root.parent.mkdir(parents=True, exist_ok=True)
            with tempfile.TemporaryDirectory(dir=root.parent) as staging:
                system = chroot.Chroot.create(f"{staging}/root", SUITES[self.name])
                system.install("sudo", *PACKAGES.get(self.name, ()))
                system.install_toolchain()
                system.run("useradd", "--create-home", "builder")
                system.write("/etc/sudoers.d/builder", "builder ALL=(ALL) NOPASSWD: ALL\n")
                system.root.rename(root)
        self.system.copy_site_settings()
        self._copy_sources()
        self.system.run("chown", "-R", "builder:", CLONE)

    def _copy_sources(self):
        clone = self.system.path(CLONE)
        listing = chroot.run("git", "-C", ROOT, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
        names = {name for name in listing.split("\0") if (ROOT / name).is_file()}
        manifest = self.system.path("/home/builder/source-files")
        for name in set(manifest.read_text().splitlines() if manifest.exists() else []) - names:
            (clone / name).unlink(missing_ok=True)
        for name in names:
            source, copy = ROOT / name, clone / name
            if not copy.exists() or copy.read_bytes() != source.read_bytes():
                copy.parent.mkdir(parents=True, exist_ok=True)
                copy.write_bytes(source.read_bytes())
            copy.chmod(source.stat().st_mode)
        manifest.write_text("\n".join(names))

    def command(self, script, **options):
        """The command line that runs a shell script as the user, in the clone. Takes Chroot.command's options."""
        user = "setpriv --reuid=builder --regid=builder --init-groups --reset-env"
        inner = shlex.quote(f"cd {CLONE}; {script}")
        return self.system.command("sh", "-ec", f"{MOUNTS}; exec {user} sh -ec {inner}", pivot=True, **options)

    def run(self, script):
        """Runs a script with this machine's network, for apt. Its output goes to this process's."""
        subprocess.run(self.command(script, online=True), stdin=subprocess.DEVNULL, check=True)
