"""A preferred member leads only once it reaches every voter. Usage: priority_test.py TROUPE"""

import contextlib
import os
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))

import namespaces
from cluster import Cluster, Timing
from etcd_api import EtcdApi
from network import Network
from server_process import wait_until

# Longer than a leader waits before it hands over to a preferred member.
CUT_SECONDS = 25


def main():
    namespaces.enter()
    with tempfile.TemporaryDirectory() as directory, contextlib.closing(Network(["m1", "m2", "m3"])) as network:
        cluster = Cluster(EtcdApi(), [os.path.abspath(sys.argv[1])], network, Path(directory), Timing(100, 1000))
        cluster["m1"].arguments.append("--leader-priority=200")
        with cluster:
            wait_until(lambda: cluster.leader_now() == "m1", cluster.log_tails)
            cluster.kill(["m1"])
            (other,) = {"m2", "m3"} - {cluster.leader(60)}
            network.cut("m1", other)
            network.cut(other, "m1")
            cluster.start(["m1"])
            end = time.monotonic() + CUT_SECONDS
            while time.monotonic() < end:
                assert cluster.leader_now() != "m1", f"m1 leads, although it cannot reach {other}"
                time.sleep(0.2)
            assert cluster[other].metric("etcd_server_has_leader"), cluster.log_tails()
            network.heal()
            wait_until(lambda: cluster.leader_now() == "m1", cluster.log_tails)


if __name__ == "__main__":
    main()
