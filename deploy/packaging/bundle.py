#!/usr/bin/env python3
"""Copies programs into a directory that runs from any path on any Linux of their architecture.

Usage: bundle.py DIRECTORY PROGRAM...

DIRECTORY/libexec gets the stripped programs, DIRECTORY/lib all their shared libraries with glibc and its loader,
DIRECTORY/bin a launcher for each (launcher.c), and DIRECTORY/share/licenses the licences. No program is run, so they
may come from a cross build against Debian's multiarch packages. Needs binutils for their architecture.
CC and CXX name the compilers that built the programs.
"""

import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
ETCD_NAMES = {"etcd": "troupe", "etcdctl": "troupectl", "etcdutl": "troupectl"}
# Packages whose code is compiled into the programs.
EMBEDDED_PACKAGES = {"libjs-chart.js", "nlohmann-json3-dev", "node-diff"}
CC, CXX = shlex.split(os.environ.get("CC") or "cc"), shlex.split(os.environ.get("CXX") or "c++")
# These libraries must be at least as new as the compiler, so they come from it. RUNTIME stands for them among the
# packages, unless they are Debian's.
RUNTIME_LIBRARIES = {"libatomic.so.1", "libgcc_s.so.1", "libstdc++.so.6"}
RUNTIME = "gcc-runtime"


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


def find_library(name: str, system: Path) -> Path:
    """The path in the directory `system`, unless the compiler has another file of that name."""
    if name in RUNTIME_LIBRARIES:
        own = Path(output_of(*CXX, f"-print-file-name={name}").strip())
        if own.is_absolute() and own.resolve() != (system / name).resolve():
            return own
    return system / name


def libraries_of(programs: list[Path]) -> set[Path]:
    """The shared libraries that the programs load, directly or not, and the loader."""
    directory = library_directory_of(programs[0])
    found = {directory / interpreter_of(programs[0]).name}
    # troupectl loads libcurl on first use.
    on_demand = [directory / "libcurl.so.4"] * any(each.name == "troupectl" for each in programs)
    found.update(on_demand)
    unread = [*programs, *on_demand]
    while unread:
        file = unread.pop()
        for name in re.findall(r"\(NEEDED\).*\[(.*)\]", output_of("readelf", "--dynamic", file)):
            if not (library := find_library(name, directory)).exists():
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


def runtime_origin() -> str:
    return f"{RUNTIME} (libstdc++, libgcc), from the compiler {output_of(*CXX, '--version').splitlines()[0]}\n"


def runtime_notice() -> str:
    return f"""{runtime_origin()}
Copyright Free Software Foundation, Inc. These libraries are under the GNU General Public License, version 3 or later
(/usr/share/common-licenses/GPL-3), with the GCC Runtime Library Exception, version 3.1. GCC's source code is at
https://ftp.gnu.org/gnu/gcc/. The distributor that is named above has its patches and build scripts.

Debian's copyright file for its own build of GCC follows. It has the text of the exception.

{Path("/usr/share/doc/libstdc++6/copyright").read_text()}"""


def copy_licences(packages: set[str], licences: Path) -> None:
    """Copies the packages' copyright files and the licence texts that these refer to, and lists their sources."""
    # A build without the console needs two of the embedded packages less.
    packages = packages | {name for name in EMBEDDED_PACKAGES if Path("/usr/share/doc", name).exists()}
    licences.mkdir(parents=True)
    shutil.copyfile(ROOT / "LICENSE", licences / "troupe.copyright")
    shutil.copy(ROOT / "NOTICE", licences)
    for name in {package.split(":")[0] for package in packages}:
        notice = licences / f"{name}.copyright"
        if name == RUNTIME:
            notice.write_text(runtime_notice())
        else:
            shutil.copyfile(Path("/usr/share/doc", name, "copyright"), notice)
        for text in Path("/usr/share/common-licenses").iterdir():
            if re.search(rf"{re.escape(str(text))}(?![\w-]|\.\d)", notice.read_text(errors="replace")):
                shutil.copyfile(text, licences / text.name)
    columns = "${Package} ${Version}, from the Debian source package ${source:Package} ${source:Version}\n"
    versions = output_of("dpkg-query", "--show", f"--showformat={columns}", *packages - {RUNTIME})
    (licences / "bundled-packages.txt").write_text(versions + (runtime_origin() if RUNTIME in packages else ""))


def copy_libraries(libraries: set[Path], system: Path, directory: Path) -> None:
    """Strips the libraries that are not in `system`: a compiler may ship them with debug information."""
    directory.mkdir(parents=True)
    for library in libraries:
        if library.parent == system:
            shutil.copy(library, directory)
        else:
            output_of(f"{system.name}-strip", "--strip-unneeded", "-o", directory / library.name, library)


def copy_programs(programs: list[Path], program_directory: Path, library_directory: Path) -> set[str]:
    """Copies the stripped programs and their libraries. Returns the libraries' packages."""
    program_directory.mkdir(parents=True)
    system = library_directory_of(programs[0])
    for program in programs:
        output_of(f"{system.name}-strip", "-o", program_directory / program.name, program)
    libraries = libraries_of(programs)
    copy_libraries(libraries, system, library_directory)
    debians = {library for library in libraries if library.parent == system}
    return packages_of(debians) | (set() if debians == libraries else {RUNTIME})


def bundle(directory: Path, programs: list[Path]) -> None:
    copy_licences(copy_programs(programs, directory / "libexec", directory / "lib"), directory / "share/licenses")
    (directory / "bin").mkdir()
    for program in programs:
        output_of(*CC, "-static", "-Os", "-s", "-Wl,--gc-sections", f'-DPROGRAM="{program.name}"',
                  "-o", directory / "bin" / program.name, Path(__file__).with_name("launcher.c"))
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
