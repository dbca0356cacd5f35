"""Checks the settings in the Compose file, the manifests and the chart, and their copies of the project's version.

Usage: container_settings_test.py DEPLOY_DIRECTORY TROUPE VERSION
"""

import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

DEPLOY, PROGRAM, VERSION = pathlib.Path(sys.argv.pop(1)), sys.argv.pop(1), sys.argv.pop(1)
FILES = [DEPLOY / "Dockerfile", DEPLOY / "compose.yaml", *DEPLOY.glob("kubernetes/**/*.yaml"),
         *DEPLOY.glob("helm/**/*.yaml")]
TEXT = "\n".join(path.read_text() for path in FILES)


class Settings(unittest.TestCase):
    def test_each_variable_names_a_flag_of_the_server(self):
        usage = subprocess.run([PROGRAM, "--help"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).stdout
        used = {name.lower().replace("_", "-") for name in re.findall(r"\bETCD_([A-Z_]+)", TEXT)}
        self.assertIn("initial-cluster", used)
        self.assertEqual(used - set(re.findall(r"--([a-z-]+)", usage)), set())

    def test_no_kustomization_owns_a_volume_or_shortens_a_backup(self):
        owned = "".join(path.read_text() for path in DEPLOY.glob("kubernetes/*/*.yaml"))
        self.assertIn("kind: CronJob", owned)
        self.assertNotRegex(owned, "kind: PersistentVolumeClaim|--keep")

    def test_each_image_tag_is_the_version_of_the_project(self):
        self.assertEqual(set(re.findall(r"(?:troupe:|newTag: )(\d+\.[\d.]+)", TEXT)), {VERSION})

    def test_the_chart_has_the_version_of_the_project(self):
        chart = (DEPLOY / "helm/troupe/Chart.yaml").read_text()
        self.assertEqual(re.findall(r'(?m)^(?:version|appVersion): "?([^"\s]+)', chart), [VERSION, VERSION])

    def test_commands_in_the_manual_name_the_version_of_the_project(self):
        pages = [DEPLOY.parent / "README.md", *DEPLOY.parent.glob("docs/*/*.md")]
        text = "\n".join(page.read_text() for page in pages if page.name != "upgrading.md")
        named = re.findall(r"(?:\btroupe[-:]|  troupe |Troupe [Vv]ersion: )(\d+\.\d+\.\d+)", text)
        self.assertEqual(set(named), {VERSION})


class SetVersion(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("deploy", "docs"):
            shutil.copytree(DEPLOY.parent / name, self.root / name)
        for name in ("CMakeLists.txt", "README.md"):
            shutil.copy(DEPLOY.parent / name, self.root)

    def contents(self):
        return {str(path.relative_to(self.root)): path.read_bytes() for path in self.root.rglob("*") if path.is_file()}

    def set_version(self, version):
        return subprocess.run([self.root / "deploy/set-version", version], capture_output=True).returncode

    def test_rewrites_each_copy_and_can_be_undone(self):
        before = self.contents()
        self.assertEqual(self.set_version("98.76.54"), 0)
        after = self.contents()
        self.assertIn(b"project(troupe VERSION 98.76.54 ", after["CMakeLists.txt"])
        self.assertEqual([name for name in after if name.startswith("deploy/") and VERSION.encode() in after[name]], [])
        self.assertEqual(after["docs/operate/upgrading.md"], before["docs/operate/upgrading.md"])
        self.assertEqual(self.set_version(VERSION), 0)
        self.assertEqual([name for name, content in self.contents().items() if content != before[name]], [])

    def test_refuses_a_malformed_version(self):
        for version in ("v1.2.3", "1.2", ""):
            self.assertEqual(self.set_version(version), 2)


if __name__ == "__main__":
    unittest.main()
