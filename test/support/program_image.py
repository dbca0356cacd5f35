"""Container images that hold some programs of this machine and their libraries, in the format of `docker save`."""

import hashlib
import io
import json
import pathlib
import platform
import re
import shutil
import subprocess
import tarfile
import tempfile

ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


def libraries(program):
    """The paths of a program's shared libraries. A static program has none."""
    listing = subprocess.run(["ldd", program], capture_output=True, text=True).stdout
    return re.findall(r"(/\S+) \(0x", listing)


def copy_runtime(program, directory):
    """Copies the program's libstdc++ and libgcc, for a system whose own are older than the compiler's."""
    for library in libraries(program):
        if pathlib.Path(library).name in ("libstdc++.so.6", "libgcc_s.so.1"):
            shutil.copy(library, directory)


def _add(archive, name, content, mode=0o644):
    entry = tarfile.TarInfo(name.lstrip("/"))
    entry.size, entry.mode = len(content), mode
    archive.addfile(entry, io.BytesIO(content))


def write(path, tag, programs, entrypoint=(), user=""):
    """`programs` maps names in /usr/local/bin to files of this machine."""
    files = {f"/usr/local/bin/{name}": program for name, program in programs.items()}
    # The shell adds the dynamic loader: ldd does not list it for a static PIE, which may still need it.
    loaders = ["/bin/sh", *programs.values(), *["/usr/bin/curl"] * ("troupectl" in programs)]  # it opens libcurl
    files |= {library: library for program in loaders for library in libraries(program)}
    with tempfile.NamedTemporaryFile() as layer, tarfile.open(path, "w") as image:
        with tarfile.open(layer.name, "w") as archive:
            for name, source in files.items():
                _add(archive, name, pathlib.Path(source).read_bytes(), 0o755)
        image.add(layer.name, "layer.tar")
        _add(image, "config.json", json.dumps({
            "os": "linux", "architecture": ARCHITECTURES[platform.machine()],
            "config": {"Env": ["PATH=/usr/local/bin"], "Entrypoint": list(entrypoint), "User": user},
            "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.file_digest(layer, 'sha256').hexdigest()}"]},
        }).encode())
        manifest = [{"Config": "config.json", "RepoTags": [tag], "Layers": ["layer.tar"]}]
        _add(image, "manifest.json", json.dumps(manifest).encode())
