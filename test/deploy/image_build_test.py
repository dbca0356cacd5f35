"""Builds deploy/Dockerfile with buildah.

Usage: image_build_test.py OUT TROUPE TROUPECTL FromPrograms|FromSource

FromPrograms builds the last stage from the given programs. FromSource builds both stages, on a base image made with
debootstrap and with this machine's micromamba; TROUPE_BUILDAH_FLAGS adds flags to `buildah build`, such as a mount.
Both leave the image's file system in OUT/rootfs and its configuration in OUT/config.json, for the tests that run it.
"""

import json
import os
import pathlib
import shlex
import shutil
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import chroot
from container_image import Buildah

IMAGE = "localhost/troupe"
MAX_IMAGE_BYTES = 85_000_000


class ImageBuild(unittest.TestCase):
    def setUp(self):
        self.buildah = Buildah(OUT)

    def inspect(self):
        return json.loads(self.buildah("inspect", "--type=image", IMAGE))

    def check_and_export(self):
        image, root = self.inspect(), OUT / "rootfs"
        container = self.buildah("from", "--pull-never", IMAGE)
        shutil.rmtree(root, ignore_errors=True)
        chroot.run("cp", "-a", self.buildah("mount", container), root)
        self.buildah("rm", container)
        for name in ("hosts", "resolv.conf"):  # a runtime creates these mount points
            (root / "etc" / name).touch()
        (OUT / "config.json").write_text(json.dumps(image["Docker"]["config"], indent=2))

        size = sum(layer["size"] for layer in json.loads(image["Manifest"])["layers"])
        print(f"image: {size / 1e6:.1f} MB uncompressed")
        self.assertLess(size, MAX_IMAGE_BYTES)
        self.assertEqual(image["Docker"]["config"]["User"], "10001:10001")
        self.assertEqual([(root / "var/lib" / name).stat().st_uid for name in ("troupe", "etcd")], [10001, 10001])
        for name in ("troupe", "busybox", "libc6", "node-diff", "tzdata"):
            self.assertTrue((root / f"usr/local/share/troupe/licenses/{name}.copyright").exists(), name)
        self.assertIn("Troupe Version", chroot.run("chroot", root, "/usr/local/bin/etcd", "--version"))


class FromPrograms(ImageBuild):
    def test_last_stage_makes_a_small_image(self):
        self.buildah.build_from_programs(IMAGE, TROUPE, TROUPECTL)
        self.check_and_export()

    def test_build_argument_selects_the_user(self):
        self.buildah.build_from_programs(IMAGE, TROUPE, TROUPECTL, "--build-arg=RUN_AS=0:0")
        self.assertEqual(self.inspect()["Docker"]["config"]["User"], "0:0")


@unittest.skipUnless(shutil.which("micromamba"), "needs micromamba, to install the toolchain")
class FromSource(ImageBuild):
    def make_base_image(self, name):
        base = chroot.Chroot.create(OUT / "base")
        base.copy_site_settings()
        container = self.buildah("from", "scratch")
        self.buildah("copy", container, base.root, "/")
        self.buildah("config", "--env", f"PATH={chroot.PATH}", container)
        self.buildah("commit", "--rm", "--format=docker", container, name)
        shutil.rmtree(base.root)

    def test_both_stages_make_a_small_image(self):
        if "localhost/base" not in self.buildah("images", "--format={{.Name}}").split():
            self.make_base_image("localhost/base")
        (OUT / "micromamba/bin").mkdir(parents=True, exist_ok=True)
        shutil.copy(shutil.which("micromamba"), OUT / "micromamba/bin")
        print(self.buildah.build(IMAGE, "--build-arg=BASE_IMAGE=localhost/base",
                                 f"--build-context=mambaorg/micromamba:2={OUT}/micromamba",
                                 *shlex.split(os.environ.get("TROUPE_BUILDAH_FLAGS", ""))))
        self.check_and_export()


if __name__ == "__main__":
    OUT, TROUPE, TROUPECTL = (pathlib.Path(sys.argv.pop(1)).resolve() for _ in range(3))
    chroot.require("buildah", "busybox")
    OUT.mkdir(parents=True, exist_ok=True)
    unittest.main(verbosity=2)
