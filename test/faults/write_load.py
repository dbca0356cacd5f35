"""Open-loop or closed-loop writes from a process of their own, so that they do not delay the caller's threads.

    with writing(Load(addresses, transaction, rate=500)) as writes:
        time.sleep(10)
    print(Counter(write.outcome for write in writes))
"""

import asyncio
import contextlib
import itertools
import json
import pickle
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))

import grpc
from etcd_api import SHORT_BACKOFF
from server_process import DIE_WITH_PARENT

CONNECTIONS_PER_MEMBER = 4
DEADLINE_SECONDS = 8  # above the servers' default request timeout
BACKOFF_SECONDS = 0.05
# Further refused writes are not retried. Unbounded retries would overload this process instead of the servers.
MAX_RETRYING = 32
# These errors mean that the write was not applied. See "Unknown outcomes" in docs/start/guarantees.md.
REFUSALS = ("no leader", "leader changed", "too many requests", "database space exceeded", "no connection available")


class Load(NamedTuple):
    addresses: list[str]
    transaction: bytes  # a serialized TxnRequest
    rate: float = 0  # open loop: writes per second, to the members in turn
    clients: int = 0  # closed loop: clients with one write in flight each
    pinned: bool = False  # a closed-loop client stays with one member instead of using them in turn
    retry: bool = False  # a refused write is repeated at once until its deadline
    fails_over: bool = False  # with `retry`: as clientv3 does, it then tries the next member, also without a connection


class Write(NamedTuple):
    """Times are in seconds since the start of the load. `outcome` is "ok", "refused" or "unknown"."""

    due: float
    sent: float
    ended: float
    outcome: str
    error: str


@contextlib.contextmanager
def writing(load: Load) -> Iterator[list[Write]]:
    """Runs the load during the block. On exit it waits for the writes in flight and fills the yielded list."""
    command = [*DIE_WITH_PARENT, sys.executable, "-B", __file__]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        try:
            pickle.dump(tuple(load), process.stdin)
            process.stdin.flush()
            if not process.stdout.readline():
                raise ChildProcessError("the load generator did not start")
            writes: list[Write] = []
            yield writes
            process.stdin.close()
            writes += itertools.starmap(Write, json.load(process.stdout))
        finally:
            process.kill()


async def generate(load: Load) -> list[Write]:
    """Prints a line when it starts, and writes until its input is closed."""
    options = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_retries", 0), *SHORT_BACKOFF]
    channels = [grpc.aio.insecure_channel(each, options) for each in load.addresses * CONNECTIONS_PER_MEMBER]
    await asyncio.wait_for(asyncio.gather(*(channel.channel_ready() for channel in channels)), 60)
    stubs = [channel.unary_unary("/etcdserverpb.KV/Txn") for channel in channels]
    stop = asyncio.create_task(asyncio.to_thread(sys.stdin.buffer.read))
    retrying = asyncio.Semaphore(MAX_RETRYING)
    writes = []
    print(flush=True)
    start = time.monotonic()

    def now() -> float:
        return time.monotonic() - start

    async def attempt(connection: int) -> tuple[str, str]:
        try:
            await stubs[connection % len(stubs)](load.transaction, timeout=DEADLINE_SECONDS)
        except grpc.aio.AioRpcError as error:
            text = error.details() or error.code().name
            is_unsent = load.fails_over and text.startswith("failed to connect")
            return "refused" if is_unsent or text.endswith(REFUSALS) else "unknown", text
        return "ok", ""

    async def write(connection: int, due: float) -> bool:
        sent = now()
        outcome, error = await attempt(connection)
        if load.retry and outcome == "refused" and not retrying.locked():
            async with retrying:
                while outcome == "refused" and now() < due + DEADLINE_SECONDS and not stop.done():
                    if load.fails_over:
                        connection += 1
                        await asyncio.sleep(BACKOFF_SECONDS)
                    outcome, error = await attempt(connection)
        writes.append(Write(due, sent, now(), outcome, error))
        return outcome == "ok"

    async def client(connection: int) -> None:
        while not stop.done():
            if not await write(connection, now()):
                await asyncio.sleep(BACKOFF_SECONDS)
            connection += not load.pinned

    async with asyncio.TaskGroup() as tasks:
        for number in range(load.clients):
            tasks.create_task(client(number))
        number = 0
        while load.rate and not stop.done():
            while number / load.rate <= now():
                tasks.create_task(write(number, number / load.rate))
                number += 1
            await asyncio.sleep(number / load.rate - now())
    return writes


if __name__ == "__main__":
    json.dump(asyncio.run(generate(Load(*pickle.load(sys.stdin.buffer)))), sys.stdout)
