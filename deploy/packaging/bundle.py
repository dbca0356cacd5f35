#!/usr/bin/python3
"""Copies programs into a directory that runs from any path on a minimal Debian system of this machine's release.

Usage: bundle.py DIRECTORY PROGRAM...

DIRECTORY/bin gets the stripped programs, DIRECTORY/lib the shared libraries that such a system lacks, and
DIRECTORY/share/licenses their licences. Needs strip and patchelf.
"""

import re
import shutil
import subprocess
import sys
from pathlib import Path

# Every Debian system has these, because apt and dpkg need them.
SYSTEM_PACKAGES = {
    "libbz2-1.0", "libc6", "libcap2", "libcrypt1", "libgcc-s1", "libgcrypt20", "libgpg-error0", "liblz4-1", "liblzma5",
    "libstdc++6", "libsystemd0", "libxxhash0", "libzstd1", "zlib1g",
}


def output_of(*command: str | Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def libraries_of(program: Path) -> set[Path]:
    """The shared libraries that the program loads, directly or not."""
    listing = output_of("ldd", program)
    if missing := re.findall(r"(\S+) => not found", listing):
        sys.exit(f"bundle.py: {program} needs libraries that are not installed: {', '.join(missing)}")
    return set(map(Path, re.findall(r"=> (/.*) \(0x", listing)))


def packages_of(libraries: set[Path]) -> dict[Path, str]:
    """Maps each library to the Debian package that installed it."""
    # dpkg records a file under either /lib or /usr/lib, which are one directory.
    files = {library: str(library.resolve()).removeprefix("/usr") for library in libraries}
    paths = [prefix + file for file in files.values() for prefix in ("", "/usr")]
    listing = subprocess.run(["dpkg-query", "--search", *paths], capture_output=True, text=True).stdout
    owners = {file: name for name, file in re.findall(r"^([^\s:]+):\S* (?:/usr)?(/.*)", listing, re.MULTILINE)}
    if unknown := sorted(str(library) for library, file in files.items() if file not in owners):
        sys.exit(f"bundle.py: not from a Debian package, so the licence is unknown: {', '.join(unknown)}")
    return {library: owners[file] for library, file in files.items()}


def copy_licence(package: str, licences: Path) -> None:
    """Copies the package's copyright file and the licence texts that it refers to."""
    notice = Path("/usr/share/doc", package, "copyright")
    shutil.copyfile(notice, licences / f"{package}.copyright")
    for text in Path("/usr/share/common-licenses").iterdir():
        if re.search(rf"{re.escape(str(text))}(?![\w-]|\.\d)", notice.read_text(errors="replace")):
            shutil.copyfile(text, licences / text.name)


def bundle(directory: Path, programs: list[Path]) -> None:
    licences = directory / "share/licenses"
    for path in (directory / "bin", directory / "lib", licences):
        path.mkdir(parents=True, exist_ok=True)
    for program in programs:
        copy = directory / "bin" / program.name
        output_of("strip", "-o", copy, program)
        # Unlike RUNPATH, RPATH also applies to the libraries' own dependencies, so the libraries stay unmodified.
        output_of("patchelf", "--force-rpath", "--set-rpath", "$ORIGIN/../lib", copy)
    bundled = set()
    for library, package in packages_of({file for program in programs for file in libraries_of(program)}).items():
        if package not in SYSTEM_PACKAGES:
            shutil.copyfile(library, directory / "lib" / library.name)
            bundled.add(package)
    for package in bundled:
        copy_licence(package, licences)
    shutil.copyfile(Path(__file__).resolve().parents[2] / "LICENSE", licences / "troupe.copyright")
    columns = "${Package} ${Version}, from the Debian source package ${source:Package} ${source:Version}\n"
    versions = output_of("dpkg-query", "--show", f"--showformat={columns}", *bundled) if bundled else ""
    (licences / "bundled-packages.txt").write_text(versions)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    try:
        bundle(Path(sys.argv[1]), [Path(name) for name in sys.argv[2:]])
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"bundle.py: {error}")
