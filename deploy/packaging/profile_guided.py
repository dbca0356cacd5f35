#!/usr/bin/env python3
"""Builds the server with link-time and profile-guided optimization, for the packages and the image.

Usage: profile_guided.py BUILD_TREE

Compiles an instrumented server with BUILD_TREE's compiler and flags, trains it on loopback with that tree's
troupe-bench, and compiles it again with the profile. The result is build/profile-guided/apps/troupe/troupe, which must
then pass the same loads. Needs g++, openssl, and 1 GiB in the directory for temporary files.
"""

import contextlib
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TREE = ROOT / "build/profile-guided"
SERVER = TREE / "apps/troupe/troupe"
BENCH = "apps/troupe-bench/troupe-bench"
INHERITED = ("CMAKE_CXX_COMPILER", "CMAKE_CXX_FLAGS", "CMAKE_EXE_LINKER_FLAGS", "CMAKE_PREFIX_PATH", "TROUPE_CONSOLE")

# Code that no load reaches is optimized as without a profile. Code that the loads reach only rarely is optimized for
# size, so lone calls have about as much time here as batches.
LONE = "--connections 1 --streams 1"
LOADS = (
    f"put --total 5000 {LONE}",
    "put --total 30000",
    "put --total 10000 --connections 200 --streams 200",
    f"range --total 10000 {LONE}",
    "range --total 30000",
    "range --total 1000 --key-space 20 --keys-per-range 500 --connections 4 --streams 4",
    "put --prefix large/ --total 12000 --value-size 6000 --connections 16 --streams 16",
    "range --prefix large/ --total 10000 --value-size 6000",
    "queue --items 1000",
    f"watch-fanout --watchers 1 --puts 2000 {LONE}",
    "watch-fanout --watchers 5000 --puts 20",
    "watch-create --watchers 20000",
    "lease-grant --total 10000",
    "lease-keepalive --total 30000",
    "lease-expire --leases 2000 --ttl 15 --together --attach",
    # As from kube-apiserver: watched transactions that arrive alone, at every member, and gets of whole objects.
    "kubernetes --duration 20 --rate 300 --renewal-rate 5 --page-rate 1 --connections 3",
    "range --prefix objects/ --total 6000 --value-size 2048 --connections 3 --streams 3 --rate 1000",
    "kubernetes-nodes --nodes 200 --duration 6 --compact-other-keys",
)
# A shared build machine may pause a member for a long time.
SLOW_ELECTIONS = "--election-timeout=5000"


def build(phase: str, model: Path) -> None:
    cache = (model / "CMakeCache.txt").read_text().splitlines()
    options = [f"-DTROUPE_PROFILE={phase}", *(f"-D{line}" for line in cache if line.partition(":")[0] in INHERITED)]
    subprocess.run(["cmake", "-S", ROOT, "-B", TREE, "--preset=package", *options], check=True)
    subprocess.run(["cmake", "--build", TREE, "--target", "troupe"], check=True)


def free_urls(scheme: str, count: int) -> list[str]:
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [f"{scheme}://127.0.0.1:{each.getsockname()[1]}" for each in sockets]


@contextlib.contextmanager
def member(work: Path, name: str, flags: list[str]) -> Iterator[None]:
    """Runs a server. It must exit normally, because only then does it write its profile."""
    log = work / f"{name}.log"
    # The empty environment keeps the caller's ETCD_ variables out.
    with log.open("w") as output:
        process = subprocess.Popen([SERVER, f"--name={name}", *flags], cwd=work, env={}, stderr=output)
    try:
        yield
    finally:
        process.terminate()
        try:
            process.wait(120)
        finally:
            process.kill()
        if process.returncode != 0:
            sys.exit(f"{log.read_text()[-4000:]}\nprofile_guided.py: {name} exited with status {process.returncode}")


def mutual_tls(work: str) -> tuple[list[str], list[str]]:
    """Returns the flags of the servers and of troupe-bench. All use one self-signed certificate."""
    certificate, key = f"{work}/cert.pem", f"{work}/key.pem"
    request = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=training -addext subjectAltName=IP:127.0.0.1"
    subprocess.run([*request.split(), "-out", certificate, "-keyout", key], check=True, capture_output=True)
    flags = [f"cert-file={certificate}", f"key-file={key}", f"trusted-ca-file={certificate}", "client-cert-auth"]
    client = [f"--cacert={certificate}", f"--cert={certificate}", f"--key={key}"]
    return [f"--{side}{flag}" for side in ("", "peer-") for flag in flags], client


def run_loads(bench: str, size: int, scheme: str) -> None:
    urls = free_urls(scheme, 2 * size)
    clients, peers = urls[:size], urls[size:]
    cluster = ",".join(f"m{i}={peer}" for i, peer in enumerate(peers))
    with tempfile.TemporaryDirectory() as work, contextlib.ExitStack() as stack:
        server_tls, client_tls = mutual_tls(work) if scheme == "https" else ([], [])
        for i, (client, peer) in enumerate(zip(clients, peers, strict=True)):
            flags = [f"--initial-cluster={cluster}", SLOW_ELECTIONS, *server_tls]
            flags += [f"--listen-client-urls={client}", f"--advertise-client-urls={client}"]
            flags += [f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}"]
            stack.enter_context(member(Path(work), f"m{i}", flags))
        connection = [f"--endpoints={','.join(clients)}", "--timeout=120", *client_tls]
        wait_until_serving([bench, *f"put --total {size} --connections {size} --streams {size}".split(), *connection])
        for load in LOADS:
            print(f"{size} member(s), {scheme}: troupe-bench {load}", flush=True)
            done = subprocess.run([bench, *load.split(), *connection], stdout=subprocess.PIPE, text=True)
            if done.returncode != 0:
                sys.exit(f"{done.stdout}\nprofile_guided.py: the load failed: troupe-bench {load}")


def wait_until_serving(probe: list[str]) -> None:
    deadline = time.monotonic() + 120
    while (done := subprocess.run(probe, capture_output=True, text=True)).returncode != 0:
        if time.monotonic() > deadline:
            sys.exit(f"profile_guided.py: the servers did not start: {done.stderr.strip()}")
        time.sleep(0.5)


def main(model: Path) -> None:
    bench = str(model.resolve() / BENCH)
    shutil.rmtree(TREE, ignore_errors=True)  # the profile would add to that of an earlier build
    for phase in ("generate", "use"):
        build(phase, model)
        run_loads(bench, 1, "http")
        run_loads(bench, 3, "https")


if __name__ == "__main__":
    if len(sys.argv) != 2 or not Path(sys.argv[1], BENCH).exists():
        sys.exit(__doc__)
    try:
        main(Path(sys.argv[1]))
    except (OSError, subprocess.SubprocessError) as error:
        sys.exit(f"profile_guided.py: {error}")
