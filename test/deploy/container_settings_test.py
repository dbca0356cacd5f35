"""Checks the settings in the Compose file, the manifests and the chart, and their copies of the project's version.

Usage: container_settings_test.py DEPLOY_DIRECTORY TROUPE VERSION
"""

import pathlib
import re
import subprocess
import sys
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

    def test_each_image_tag_is_the_version_of_the_project(self):
        self.assertEqual(set(re.findall(r"(?:troupe:|newTag: )(\d+\.[\d.]+)", TEXT)), {VERSION})

    def test_the_chart_has_the_version_of_the_project(self):
        chart = (DEPLOY / "helm/troupe/Chart.yaml").read_text()
        self.assertEqual(re.findall(r'(?m)^(?:version|appVersion): "?([^"\s]+)', chart), [VERSION, VERSION])

    def test_commands_in_the_manual_name_the_version_of_the_project(self):
        pages = [DEPLOY.parent / "README.md", *DEPLOY.parent.glob("docs/*/*.md")]
        text = "\n".join(page.read_text() for page in pages if page.name != "upgrading.md")
        self.assertEqual(set(re.findall(r"\btroupe[:-](\d+\.\d+\.\d+)", text)), {VERSION})


if __name__ == "__main__":
    unittest.main()
