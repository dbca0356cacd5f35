"""Lists through kube-apiserver while one of its three members is cut off or hung.

Usage: kubernetes_test.py TROUPE SLOW_SYNCS. Needs kube-apiserver 1.37 or later, which lists with RangeStream.
"""

import contextlib
import os
import re
import subprocess
import sys
import unittest
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / name) for name in ("support", "faults")]
import api_server
import events
import namespaces
from auth_client import Caller
from leader_events import Repeater
from pki import Authority
from server_process import ServerFailed

TROUPE, SLOW_SYNCS = map(os.path.abspath, sys.argv[1:3])


def streamed_lists(member):
    return sum(map(float, re.findall(r'(?m)^grpc_server_started_total.*"RangeStream".* (\S+)$', member.metrics())))


class Lists(unittest.TestCase):
    def check(self, event):
        with contextlib.ExitStack() as stack:
            scene = events.Scene(stack, TROUPE, SLOW_SYNCS)
            # Without its cache, each list reaches the store.
            server = api_server.ApiServer(PROGRAM, scene.directory, Authority(scene.directory / "pki"), scene.members,
                                          ["--watch-cache=false"])
            stack.callback(server.kill)
            server.wait_ready()
            scene.choose_leader(event)

            def list_namespaces():
                status, body = server.request("GET", "/api/v1/namespaces")
                if status != 200:
                    raise ServerFailed(f"{status} {body}")

            def write():
                with Caller(scene.members[1]) as caller:
                    caller.call("KV/Put", key=b"load")

            before = [streamed_lists(each) for each in scene.members]
            with contextlib.ExitStack() as load:
                load.enter_context(Repeater(write, 0.1))
                listers = [load.enter_context(Repeater(list_namespaces, 0.02)) for _ in range(8)]
                scene.hold(event, 20)
            streamed = [streamed_lists(each) - count for each, count in zip(scene.members, before, strict=True)]
        lists = sum(each.acknowledged for each in listers)
        print(f"{event}: {lists} lists, the slowest in {max(each.slowest for each in listers):.1f} s; {streamed}")
        self.assertEqual([error for each in listers for error in each.errors], [])
        self.assertGreater(streamed[0], 0)
        self.assertGreaterEqual(sum(streamed[1:]), lists / 2)

    def test_beside_a_cut_off_member(self):
        self.check(events.CUT_OFF)

    def test_beside_a_hung_disk(self):
        self.check(events.HUNG_DISK)


if __name__ == "__main__":
    PROGRAM = api_server.find()
    version = subprocess.check_output([PROGRAM, "--version"], text=True)
    if int(version.split(".")[1]) < 37:
        print(f"skipped: {version.strip()} does not use RangeStream; set KUBE_APISERVER to 1.37 or later")
        sys.exit(namespaces.SKIPPED)
    namespaces.enter()
    unittest.main(argv=sys.argv[:1])
