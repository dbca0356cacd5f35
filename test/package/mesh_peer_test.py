"""Meshes of different releases, and of different machines.

Usage: mesh_peer_test.py MESH_PEER TROUPE TROUPECTL [TEST...]
"""

import collections
import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / name) for name in ("support", "faults", "upgrade")]
import namespaces
import previous_release
from deadlines import PATIENCE_SECONDS
from server_process import DIE_WITH_PARENT, Server, wait_until


class Mesh(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.counts = collections.Counter()

    def start(self, command, name, listen="127.0.0.1:0"):
        process = self.enterContext(subprocess.Popen([*DIE_WITH_PARENT, *command, self.store, name, listen],
                                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        return process

    def stop(self, process):
        process.stdin.close()
        self.assertEqual(process.wait(PATIENCE_SECONDS), 0)

    def rows(self):
        done = subprocess.run([TROUPECTL, "--endpoints", self.store, "mesh", "-o", "json"],
                              capture_output=True, text=True, check=False)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def ask(self, process, line):
        print(line, file=process.stdin, flush=True)
        return process.stdout.readline()

    def owners_seen_by(self, process):
        """Calls counters of all shards. Each count must follow the previous one."""
        owners = set()
        for counter in range(20):
            count, owner = self.ask(process, counter).split(maxsplit=1)
            self.counts[counter] += 1
            self.assertEqual(count, str(self.counts[counter]), owner)
            owners.add(owner.strip())
        return owners

    def wait_for_owners(self, process, *names):
        wait_until(lambda: self.owners_seen_by(process) == set(names), f"the owners {names}")


class Releases(Mesh):
    def test_an_upgrade_and_a_rollback_lose_no_count(self):
        build = previous_release.HOME / "mesh_peer"
        source = previous_release.extract(build / "source")
        subprocess.run(["cmake", "-S", HERE / "mesh_peer", "-B", build, "-G", "Ninja", f"-DTROUPE_SOURCE={source}"],
                       check=True)
        subprocess.run(["cmake", "--build", build], check=True)
        programs = {"old": build / "mesh_peer", "new": MESH_PEER}
        self.store = self.enterContext(Server(TROUPE, self.directory / "store")).url
        name, running = "old", self.start([programs["old"]], "old")
        self.wait_for_owners(running, name)
        for next_name in ("new", "old"):
            joined = self.start([programs[next_name]], next_name)
            self.wait_for_owners(running, name, next_name)
            self.wait_for_owners(joined, name, next_name)
            self.assertEqual([row["state"] for row in self.rows()], ["ready", "ready"])
            # The running process is older, so it has the singleton. The old release cannot read an infinity.
            self.assertEqual(self.ask(joined, "1/4"), "0.25\n")
            self.assertRegex(self.ask(joined, "1/inf" if name == "old" else "1/0"), "^failed")
            self.stop(running)
            name, running = next_name, joined
            self.assertEqual(self.owners_seen_by(running), {name})


class Machines(Mesh):
    def test_a_process_on_loopback_takes_no_share_from_another_machine(self):
        for command in ("netns add far", "link add near type veth peer name far netns far",
                        "address add 10.9.0.1/24 dev near", "link set near up",
                        "-n far address add 10.9.0.2/24 dev far", "-n far link set far up", "-n far link set lo up"):
            subprocess.run(["ip", *command.split()], check=True)
        server = Server(TROUPE, self.directory / "store")
        server.address = "10.9.0.1:2379"
        self.store = self.enterContext(server).url
        near = self.start([MESH_PEER], "near", "10.9.0.1:0")
        self.wait_for_owners(near, "near")
        far = self.start(["ip", "netns", "exec", "far", MESH_PEER], "far")
        wait_until(lambda: any("set mesh_options::listen" in row["problem"] for row in self.rows()), "the problem")
        self.assertEqual(self.owners_seen_by(far), {"near"})
        self.start([MESH_PEER], "local")
        self.wait_for_owners(near, "near", "local")


if __name__ == "__main__":
    namespaces.enter()
    MESH_PEER, TROUPE, TROUPECTL = (str(pathlib.Path(sys.argv.pop(1)).resolve()) for _ in range(3))
    unittest.main()
