#!/usr/bin/python3
"""Copies programs into a directory that runs from any path on any Linux of their architecture.

Usage: bundle.py DIRECTORY PROGRAM...

DIRECTORY/libexec gets the stripped programs, DIRECTORY/lib all their shared libraries with glibc and its loader,
DIRECTORY/bin a launcher for each (launcher.c), and DIRECTORY/share/licenses the licences. No program is run, so they
may come from a cross build against Debian's multiarch packages. Needs gcc and binutils for their architecture.
"""

import re
import shutil
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
ETCD_NAMES = {"etcd": "troupe", "etcdctl": "troupectl", "etcdutl": "troupectl"}
# Packages whose code is compiled into the programs.
EMBEDDED_PACKAGES = {"libjs-chart.js", "nlohmann-json3-dev", "node-diff"}


def output_of(*command: str | Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def interpreter_of(program: Path) -> Path:
    """The path at which the program expects the dynamic loader."""
    found = re.search(r"\] +(/.*)", output_of("readelf", "--string-dump=.interp", program))
    if not found:
        sys.exit(f"{program} is not a dynamically linked program")
    return Path(found[1])


def library_directory_of(program: Path) -> Path:
    """Debian's directory for the program's architecture, such as /usr/lib/aarch64-linux-gnu."""
    return interpreter_of(program).resolve(strict=True).parent


def libraries_of(programs: list[Path]) -> set[Path]:
    """The shared libraries that the programs load, directly or not, and the loader."""
    directory = library_directory_of(programs[0])
    found = {directory / interpreter_of(programs[0]).name}
    unread = list(programs)
    while unread:
        file = unread.pop()
        for name in re.findall(r"\(NEEDED\).*\[(.*)\]", output_of("readelf", "--dynamic", file)):
            if not (library := directory / name).exists():
                sys.exit(f"{file} needs {library}, which is not installed")
            if library not in found:
                found.add(library)
                unread.append(library)
    return found


def packages_of(files: Iterable[Path]) -> set[str]:
    """The Debian packages that installed the files, as NAME or NAME:ARCHITECTURE."""
    # dpkg records a file under either /lib or /usr/lib, which are one directory.
    names = {str(file.resolve()).removeprefix("/usr") for file in files}
    paths = [prefix + name for name in names for prefix in ("", "/usr")]
    listing = subprocess.run(["dpkg-query", "--search", *paths], capture_output=True, text=True).stdout
    owners = {name: package for package, name in re.findall(r"(?m)^(\S+): (?:/usr)?(/.*)", listing)}
    if unknown := sorted(names - owners.keys()):
        sys.exit(f"not from a Debian package, so the licence is unknown: {', '.join(unknown)}")
    return set(owners.values())


def copy_licences(packages: set[str], licences: Path) -> None:
    """Copies the packages' copyright files and the licence texts that these refer to, and lists their sources."""
    # A build without the console needs two of the embedded packages less.
    packages = packages | {name for name in EMBEDDED_PACKAGES if Path("/usr/share/doc", name).exists()}
    licences.mkdir(parents=True)
    shutil.copyfile(ROOT / "LICENSE", licences / "troupe.copyright")
    shutil.copy(ROOT / "NOTICE", licences)
    for name in {package.split(":")[0] for package in packages}:
        notice = shutil.copyfile(Path("/usr/share/doc", name, "copyright"), licences / f"{name}.copyright")
        for text in Path("/usr/share/common-licenses").iterdir():
            if re.search(rf"{re.escape(str(text))}(?![\w-]|\.\d)", notice.read_text(errors="replace")):
                shutil.copyfile(text, licences / text.name)
    columns = "${Package} ${Version}, from the Debian source package ${source:Package} ${source:Version}\n"
    versions = output_of("dpkg-query", "--show", f"--showformat={columns}", *packages)
    (licences / "bundled-packages.txt").write_text(versions)


def copy_programs(programs: list[Path], program_directory: Path, library_directory: Path) -> set[str]:
    """Copies the stripped programs and their libraries. Returns the libraries' packages."""
    program_directory.mkdir(parents=True)
    library_directory.mkdir(parents=True)
    for program in programs:
        output_of(f"{library_directory_of(program).name}-strip", "-o", program_directory / program.name, program)
    libraries = libraries_of(programs)
    for library in libraries:
        shutil.copy(library, library_directory)
    return packages_of(libraries)


def bundle(directory: Path, programs: list[Path]) -> None:
    copy_licences(copy_programs(programs, directory / "libexec", directory / "lib"), directory / "share/licenses")
    (directory / "bin").mkdir()
    for program in programs:
        output_of(f"{library_directory_of(program).name}-gcc", "-static", "-Os", "-s", "-Wl,--gc-sections",
                  f'-DPROGRAM="{program.name}"', "-o", directory / "bin" / program.name,
                  Path(__file__).with_name("launcher.c"))
    (directory / "lib/loader").mkdir()
    for name in (*(program.name for program in programs), *ETCD_NAMES):
        (directory / "lib/loader" / name).symlink_to(f"../{interpreter_of(programs[0]).name}")


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    try:
        bundle(Path(sys.argv[1]), [Path(name).absolute() for name in sys.argv[2:]])
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"bundle.py: {error}")
