#!/usr/bin/env python3
"""Writes the file system of the container image. The last stage of deploy/Dockerfile adds the data directories.

Usage: image_root.py DIRECTORY TROUPE TROUPECTL

The image has the programs and libraries of the tarball (bundle.py). They are at the standard paths, so they need no
launcher. It adds BusyBox, CA certificates and time zones from the packages of image-packages.txt.
"""

import shutil
import subprocess
import sys
from pathlib import Path

import bundle

BUSYBOX = Path("/bin/busybox")
# The procedures of the manual, and of earlier releases, need: date head ls mv rm sh sleep sync tar test xargs.
# The backup's readiness probe needs awk and `busybox wget`.
TOOLS = """[ awk base64 basename cat chgrp chmod chown cmp cp cut date dd df dirname du echo env expr false find grep
    gunzip gzip head hostname id kill ln ls mkdir mktemp mv printf ps pwd readlink realpath rm rmdir sed seq sh
    sha256sum sleep sort stat sync tail tar tee test timeout touch tr true uname uniq wc which xargs"""
FILES = {
    "etc/passwd": "root:x:0:0::/root:/bin/sh\ntroupe:x:10001:10001::/var/lib/troupe:/bin/false\n",
    "etc/group": "root:x:0:\ntroupe:x:10001:\n",
    "etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n",
}


def write_root(root: Path, programs: list[Path]) -> None:
    if bundle.interpreter_of(BUSYBOX) != (interpreter := bundle.interpreter_of(programs[0])):
        sys.exit(f"{BUSYBOX} is for another architecture than {programs[0]}")
    packages = bundle.copy_programs([*programs, BUSYBOX], root / "usr/local/bin", root / "usr/lib")
    packages |= {"busybox", "ca-certificates", "tzdata"}
    bundle.copy_licences(packages, root / "usr/local/share/troupe/licenses")
    shutil.copy(bundle.ROOT / "LICENSE", root / "usr/local/share/troupe")

    for name in ("dev", "etc/ssl/certs", "proc", "sys", "tmp", "usr/bin", "var/lib/dpkg", "var/tmp"):
        (root / name).mkdir(parents=True)
    for name in ("tmp", "var/tmp"):
        (root / name).chmod(0o1777)
    (root / "usr/local/bin/busybox").rename(root / "usr/bin/busybox")
    links = {"bin": "usr/bin", interpreter.parent.name: "usr/lib"}
    links |= {f"usr/local/bin/{name}": program for name, program in bundle.ETCD_NAMES.items()}
    links |= {f"usr/bin/{tool}": "busybox" for tool in TOOLS.split()}
    for name, target in links.items():
        (root / name).symlink_to(target)

    shutil.copytree("/usr/share/zoneinfo", root / "usr/share/zoneinfo", symlinks=True,
                    ignore=shutil.ignore_patterns("localtime", "posix", "right"))
    # Not this machine's bundle, which may have private CAs.
    authorities = sorted(Path("/usr/share/ca-certificates/mozilla").iterdir())
    files = FILES | {
        "etc/ssl/certs/ca-certificates.crt": "".join(file.read_text().strip() + "\n" for file in authorities),
        # Vulnerability scanners read these two.
        "etc/os-release": Path("/etc/os-release").read_text(),
        "var/lib/dpkg/status": bundle.output_of("dpkg-query", "--status", *sorted(packages - {bundle.RUNTIME})),
    }
    for name, text in files.items():
        (root / name).write_text(text)


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    try:
        write_root(Path(sys.argv[1]), [Path(name).absolute() for name in sys.argv[2:]])
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"image_root.py: {error}")
