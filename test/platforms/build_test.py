"""Builds this source tree on another release or architecture of Debian, or with clang, and runs the result there.

Usage: build_test.py TREES {debian13,sid,clang,arm64}

The chroot stays in the directory TREES, for other tests.
"""

import pathlib
import subprocess
import sys

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

import chroot
from build_tree import BuildTree
from deadlines import PATIENCE_SECONDS
from server_process import wait_until

# ./deploy/run installs and builds whatever these commands leave to do.
PREPARATIONS = {
    "debian13": ":",
    "sid": ":",
    "clang": "deploy/setup test/platforms/packages-clang.txt; CC=clang CXX=clang++ cmake --preset release",
    "arm64": "deploy/setup --arm64; [ -f build/arm64/build.ninja ] || cmake --preset arm64; "
             "cmake --build build/arm64 --target troupe troupectl",
}


def main(trees, name):
    chroot.require("git", "micromamba")
    tree = BuildTree(trees, name)
    tree.prepare()
    tree.run(f"rm -rf default.troupe; {PREPARATIONS[name]}")
    if name == "arm64":
        troupe, troupectl = (f"qemu-aarch64 build/arm64/apps/{each}/{each}" for each in ("troupe", "troupectl"))
    else:
        troupe, troupectl = "./deploy/run", "build/release/apps/troupectl/troupectl"
        # apt needs this machine's network, where port 2379 may be taken.
        # The put below then waits for the troupectl that the second run builds beside the node.
        tree.run(f"./deploy/run --version; rm -f {troupectl}")

    with chroot.Network() as network, subprocess.Popen(tree.command(f"exec {troupe}", network=network)) as server:
        def ctl(arguments):
            script = f"{troupectl} {arguments} || sleep 2"
            return subprocess.run(tree.command(script, network=network), stdout=subprocess.PIPE, text=True).stdout

        try:
            wait_until(lambda: server.poll() is not None or ctl("put greeting hello") == "OK\n", "a put",
                       30 * PATIENCE_SECONDS)
            assert ctl("get greeting") == "greeting\nhello\n"
            assert chroot.terminate(server) == 0
        finally:
            server.kill()


if __name__ == "__main__":
    main(*sys.argv[1:])
