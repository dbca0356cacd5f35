"""Builds deploy/Dockerfile with buildah, on a base image made with debootstrap. Usage: image_build_test.py ROOT OUT

Leaves the image's file system in OUT/rootfs and its configuration in OUT/config.json, for the tests that run it.
TROUPE_BUILDAH_FLAGS adds flags to `buildah build`, for example to mount a compiler cache.
"""

import json
import os
import pathlib
import shlex
import shutil
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import chroot

MAX_IMAGE_BYTES = 150_000_000
# What Debian's slim images leave out.
NOT_IN_SLIM = ("usr/share/doc", "usr/share/info", "usr/share/locale", "usr/share/man")
APT_CACHES = ("var/cache/apt", "var/lib/apt/lists")


def buildah(*arguments):
    command = ["buildah", "--root", OUT / "storage", "--runroot", OUT / "run", "--storage-driver=vfs", *arguments]
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def make_base_image(name):
    base = chroot.Chroot.create(OUT / "base")
    for directory in NOT_IN_SLIM + APT_CACHES:
        shutil.rmtree(base.path(directory), ignore_errors=True)
        base.path(directory).mkdir()
    base.write("/etc/dpkg/dpkg.cfg.d/slim", "".join(f"path-exclude /{each}/*/*\n" for each in NOT_IN_SLIM))
    base.write("/etc/apt/apt.conf.d/slim", 'Acquire::Languages "none";\n')
    container = buildah("from", "scratch")
    buildah("copy", container, base.root, "/")
    buildah("config", "--env", f"PATH={chroot.PATH}", container)
    buildah("commit", "--rm", "--format=docker", container, name)
    shutil.rmtree(base.root)


def size(inspected):
    """The bytes of an image's uncompressed layers."""
    return sum(layer["size"] for layer in json.loads(inspected["Manifest"])["layers"])


class ImageBuild(unittest.TestCase):
    def test_the_dockerfile_builds_a_small_image(self):
        if "localhost/base" not in buildah("images", "--format={{.Name}}").split():
            make_base_image("localhost/base")
        print(buildah("build", "--isolation=chroot", "--format=docker", "--pull-never",
                      "--build-arg=BASE_IMAGE=localhost/base", *shlex.split(os.environ.get("TROUPE_BUILDAH_FLAGS", "")),
                      "--tag=localhost/troupe", "--file", ROOT / "deploy/Dockerfile", ROOT))
        base, image = (json.loads(buildah("inspect", "--type=image", f"localhost/{n}")) for n in ("base", "troupe"))

        container = buildah("from", "--pull-never", "localhost/troupe")
        shutil.rmtree(OUT / "rootfs", ignore_errors=True)
        chroot.run("cp", "-a", buildah("mount", container), OUT / "rootfs")
        buildah("rm", container)
        (OUT / "config.json").write_text(json.dumps(image["Docker"]["config"], indent=2))

        print(f"image: {size(image) / 1e6:.1f} MB, of which the base image is {size(base) / 1e6:.1f} MB")
        self.assertLess(size(image), MAX_IMAGE_BYTES)


if __name__ == "__main__":
    ROOT, OUT = (pathlib.Path(sys.argv.pop(1)).resolve() for _ in range(2))
    chroot.require("buildah")
    OUT.mkdir(parents=True, exist_ok=True)
    unittest.main()
