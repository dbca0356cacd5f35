"""Checks reads through two stacked relays for linearizability under kills, partitions and compactions.

    cluster <- inner relay <- outer relay

Each client writes to a member and at once reads through a relay. The run also fails unless its cache served most reads,
and unless the checker rejects a planted stale read. Exit status: 0 passed, 1 failed, 77 no namespaces.
"""

import argparse
import concurrent.futures
import contextlib
import pathlib
import random
import signal
import subprocess
import sys
import tempfile
import threading

sys.path[1:1] = [str(pathlib.Path(__file__).resolve().parents[1] / name) for name in ("support", "faults")]
import namespaces
from cluster import Cluster
from etcd_api import EtcdApi
from load import Recorder, Session
from network import Network
from relay_process import Relay
from relay_run import MEMBERS, TIMING, WATCHERS
from server_process import wait_until

HITS = "troupe_relay_cache_hits_total"
FOLDER = {"key": "k/", "range_end": "k0"}
CLIENTS = 4


class ReadRun(contextlib.ExitStack):
    """Each fault method returns after its fault has been healed."""

    def start(self, arguments, directory):
        self.api, self.recorder = EtcdApi(), Recorder()
        self.revision = self.hits_of_killed_relays = 0
        self.network = self.enter_context(contextlib.closing(Network(MEMBERS)))
        server = [arguments.server or arguments.troupe]
        self.cluster = self.enter_context(Cluster(self.api, server, self.network, directory, TIMING))
        flags = ["--prefixes=k/"] if arguments.prefixes else []
        members = self.cluster.members.values()
        self.inner = self.enter_context(Relay(arguments.troupe, directory / "inner", members, flags))
        self.outer = self.enter_context(Relay(arguments.troupe, directory / "outer", [self.inner], flags))
        self.outer.life = "outer"
        self.stopped = threading.Event()
        pool = self.enter_context(concurrent.futures.ThreadPoolExecutor(CLIENTS))
        self.callback(self.stopped.set)
        self.clients = [pool.submit(self._work, f"c{n}", random.Random(100 * arguments.seed + n))
                        for n in range(CLIENTS)]

    def _session(self, name, server):
        return contextlib.closing(Session(self.api, self.recorder, name, server))

    def _work(self, name, draw):
        with contextlib.ExitStack() as stack:
            reader, *writers = (stack.enter_context(self._session(name, server))
                                for server in (self.outer, *self.cluster.members.values()))
            writer = draw.choice(writers)
            while not self.stopped.wait(0.005):
                key = f"{draw.choice('kkkz')}/{draw.randrange(6)}"
                put = {"put": {"key": key, "value": f"{draw.getrandbits(64):x}"}}
                if written := writer.call(put if draw.random() < 0.8 else {"delete": {"key": key}}):
                    self.revision = written["revision"]
                else:
                    writer = draw.choice(writers)
                page = reader.call({"range": draw.choice([FOLDER, FOLDER | {"limit": 2}, {"key": "k" + key[1:]}])})
                if page and draw.random() < 0.3:
                    reader.call({"range": FOLDER | {"key": "k/3", "revision": page["revision"]}})

    def await_hits(self):
        wanted = self.outer.metric(HITS) + 40
        wait_until(lambda: self.outer.metric(HITS) >= wanted, lambda: f"cache hits\n{self.outer.log_tail()}")

    def _await_writes(self):
        wanted = self.revision + 4
        wait_until(lambda: self.revision >= wanted, "writes")

    def _upstream_member(self):
        return max(MEMBERS, key=lambda name: self.cluster[name].metric(WATCHERS))

    def _kill_member(self, name):
        self.cluster.kill([name])
        self.await_hits()
        self.cluster.start([name])

    def _isolate(self, name):
        self.network.isolate(name)
        self.await_hits()
        self.network.heal()

    def _kill_relay(self, relay):
        relay.kill()
        self.compact()
        relay.start()
        relay.wait_ready()

    def kill_leader(self):
        self._kill_member(self.cluster.leader(60))

    def kill_upstream_member(self):
        self._kill_member(self._upstream_member())

    def isolate_leader(self):
        self._isolate(self.cluster.leader(60))

    def isolate_upstream_member(self):
        self._isolate(self._upstream_member())

    def compact(self):
        self._await_writes()
        request = self.api.CompactionRequest(revision=self.revision)
        wait_until(lambda: any(self.cluster.call(name, "KV/Compact", request, 5.0).code in ("OK", "OUT_OF_RANGE")
                               for name in MEMBERS), "the compaction")

    def compact_while_inner_relay_is_down(self):
        self._kill_relay(self.inner)

    def compact_while_outer_relay_is_down(self):
        self.hits_of_killed_relays += self.outer.metric(HITS)
        self._kill_relay(self.outer)

    def compact_while_inner_relay_is_paused(self):
        self.inner.signal(signal.SIGSTOP)
        self.compact()
        self.inner.signal(signal.SIGCONT)

    def plant_stale_read(self):
        """Records the response of a cache that is one acknowledged write behind."""
        with self._session("planted", self.outer) as session:
            put = {"put": {"key": "k/0", "value": "missed"}}
            stale = wait_until(lambda: session.call(put, 30), "a write")["revision"] - 1
            session.call({"range": FOLDER}, 30, lambda request: setattr(request, "revision", stale))["revision"] = stale


SAMPLE = [ReadRun.kill_leader, ReadRun.compact_while_inner_relay_is_down, ReadRun.isolate_upstream_member]
FAULTS = [*SAMPLE, ReadRun.kill_upstream_member, ReadRun.isolate_leader, ReadRun.compact,
          ReadRun.compact_while_outer_relay_is_down, ReadRun.compact_while_inner_relay_is_paused]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("troupe")
    parser.add_argument("checker", help="the program check_history")
    parser.add_argument("--server", help="the members' program (default: troupe)")
    parser.add_argument("--prefixes", action="store_true", help="the relays hold a prefix instead of all keys")
    parser.add_argument("--rounds", type=int, default=0, help="rounds of all faults, in random order, after the sample")
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    namespaces.enter()
    directory = pathlib.Path(tempfile.mkdtemp(dir="/run"))
    faults = FAULTS * arguments.rounds
    random.Random(arguments.seed).shuffle(faults)

    def verdict():
        run.recorder.write(directory / "history")
        return subprocess.run([arguments.checker, directory / "history"], capture_output=True, text=True, check=False)

    with ReadRun() as run:
        run.start(arguments, directory)
        run.await_hits()
        for fault in SAMPLE + faults:
            print(f"{run.recorder.now() / 1e9:6.1f} s  {fault.__name__}", flush=True)
            fault(run)
            run.await_hits()
        run.stopped.set()
        for client in run.clients:
            client.result()
        hits = run.hits_of_killed_relays + run.outer.metric(HITS)
        reads = sum("range" in line for line in run.recorder.lines)
        real = verdict()
        print(f"{real.stdout}{real.stderr}{reads} reads, {hits:.0f} cache hits")
        if real.returncode:
            return f"FAILED with seed {arguments.seed}"
        if hits < reads / 2:
            return "FAILED: most reads were forwarded"
        run.plant_stale_read()
        return 0 if "not linearizable" in verdict().stdout else "FAILED: the checker accepts a stale read"


if __name__ == "__main__":
    sys.exit(main())
