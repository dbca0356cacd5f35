#!/usr/bin/env python3
"""Downloads the Debian source packages of the libraries in a tarball or an image, as their licences require.

Usage: sources.py BUNDLED_PACKAGES_TXT ARCHIVE.tar

It uses this machine's apt repositories, and changes neither their configuration nor their package lists.
"""

import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

from bundle import output_of


def apt_path(setting: str) -> Path:
    return Path(output_of("apt-config", "shell", "path", f"{setting}/f").strip().removeprefix("path=").strip("'"))


def write_source_repositories(directory: Path) -> None:
    """Copies apt's list of repositories, with source packages in place of binary ones."""
    directory.mkdir()
    for file in (apt_path("Dir::Etc::sourcelist"), *apt_path("Dir::Etc::sourceparts").glob("*")):
        if file.is_file():
            text = re.sub(r"(?m)^deb(?=\s)", "deb-src", file.read_text())
            (directory / file.name).write_text(re.sub(r"(?m)^Types:.*", "Types: deb-src", text))


def download(listing: Path, archive: Path, work: Path) -> None:
    sources = set(re.findall(r"(?m)from the Debian source package (\w\S*) (\S+)$", listing.read_text()))
    if not sources:
        sys.exit(f"sources.py: {listing} names no source package")
    write_source_repositories(work / "repositories")
    for name in ("lists", "cache", "files"):
        (work / name).mkdir()
    apt = ["apt-get", "-qq", "-oDir::Etc::sourcelist=/dev/null", f"-oDir::Etc::sourceparts={work}/repositories",
           f"-oDir::State::lists={work}/lists", f"-oDir::Cache={work}/cache", "-oAPT::Sandbox::User=root"]
    output_of(*apt, "update", "--error-on=any")
    command = [*apt, "source", "--download-only", "--only-source", *sorted(map("=".join, sources))]
    if subprocess.run(command, cwd=work / "files", stdout=sys.stderr).returncode:
        sys.exit("sources.py: a download failed. If that version is outdated, run `apt-get upgrade` and pack again.")
    shutil.copy(listing, work / "files")
    with tarfile.open(archive, "w") as tar:
        tar.add(work / "files", archive.stem)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    try:
        with tempfile.TemporaryDirectory() as temporary:
            download(Path(sys.argv[1]), Path(sys.argv[2]), Path(temporary))
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"sources.py: {error}")
