#!/usr/bin/env python3
"""Copies the compiler's runtime libraries that the programs need and Debian lacks, for the Debian packages.

Usage: private_runtime.py DIRECTORY PROGRAM...

DIRECTORY/lib gets the libraries, and DIRECTORY their licence. With Debian's own compiler, DIRECTORY is not created.
CXX names the compiler that built the programs.
"""

import subprocess
import sys
from pathlib import Path

import bundle


def copy_runtime(directory: Path, programs: list[Path]) -> None:
    system = bundle.library_directory_of(programs[0])
    if libraries := {library for library in bundle.libraries_of(programs) if library.parent != system}:
        bundle.copy_libraries(libraries, system, directory / "lib")
        (directory / f"{bundle.RUNTIME}.copyright").write_text(bundle.runtime_notice())


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    try:
        copy_runtime(Path(sys.argv[1]), [Path(name).absolute() for name in sys.argv[2:]])
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"private_runtime.py: {error}")
