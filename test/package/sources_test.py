"""Runs deploy/packaging/sources.py against an apt repository in a directory."""

import hashlib
import os
import pathlib
import subprocess
import tarfile
import tempfile
import unittest

SCRIPT = pathlib.Path(__file__).resolve().parents[2] / "deploy/packaging/sources.py"


class Sources(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.archive = self.directory / "troupe-sources.tar"
        self.repository = self.directory / "repository"
        self.repository.mkdir()
        (self.directory / "parts").mkdir()
        (self.directory / "apt.conf").write_text(f'Dir::Etc::sourcelist "{self.directory}/sources.list";\n'
                                                 f'Dir::Etc::sourceparts "{self.directory}/parts";\n')
        (self.directory / "sources.list").write_text(f"deb [trusted=yes] copy:{self.repository} ./\n")
        (self.repository / "Sources").write_text(self.publish("glibc", "1-1") + self.publish("glibc", "1-2"))

    def publish(self, name, version):
        file = self.repository / f"{name}_{version}.dsc"
        file.write_text(version)
        return (f"Package: {name}\nBinary: libc6\nVersion: {version}\nDirectory: .\nChecksums-Sha256:\n"
                f" {hashlib.sha256(version.encode()).hexdigest()} {len(version)} {file.name}\n\n")

    def download(self, version):
        listing = self.directory / "bundled-packages.txt"
        listing.write_text(f"libc6 {version}+b1, from the Debian source package glibc {version}\n")
        return subprocess.run([SCRIPT, listing, self.archive], capture_output=True, text=True,
                              env={**os.environ, "APT_CONFIG": str(self.directory / "apt.conf")})

    def assert_archives_the_older_version(self):
        result = self.download("1-1")
        self.assertEqual(result.returncode, 0, result.stderr)
        with tarfile.open(self.archive) as tar:
            self.assertEqual(tar.getnames()[1:],
                             ["troupe-sources/bundled-packages.txt", "troupe-sources/glibc_1-1.dsc"])
            self.assertEqual(tar.extractfile("troupe-sources/glibc_1-1.dsc").read(), b"1-1")

    def test_archives_the_bundled_version_and_not_the_newest(self):
        self.assert_archives_the_older_version()

    def test_reads_repositories_in_deb822_format(self):
        (self.directory / "sources.list").unlink()
        (self.directory / "parts/debian.sources").write_text(
            f"Types: deb\nURIs: copy:{self.repository}\nSuites: ./\nTrusted: yes\n")
        self.assert_archives_the_older_version()

    def test_a_version_that_is_gone_leaves_no_archive(self):
        result = self.download("0.9-1")
        self.assertEqual(result.returncode, 1)
        self.assertRegex(result.stderr, r"(?s)0\.9-1.*apt-get upgrade")
        self.assertFalse(self.archive.exists())


if __name__ == "__main__":
    unittest.main()
