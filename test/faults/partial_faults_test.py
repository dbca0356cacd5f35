"""etcd's Go client keeps writing while one of three members is faulty, as the leader and as a follower.

Each fault lasts longer than the client's 30 s lease, which must survive. The history must be linearizable.

Usage: partial_faults_test.py TROUPE LIBUNSYNCED CHECK_HISTORY FAULT...
"""

import contextlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "support"), str(HERE.parent / "clients")]

import namespaces
from cluster import PEER_PORT, Cluster, Timing
from etcd_api import EtcdApi
from go_client_test import GoClient, build
from network import Network
from server_process import wait_until

FAULT_SECONDS = 35
# The affected directory, and the file that turns the fault on.
DISK_FAULTS = {
    "hung_log": ("log", "hold"),
    "hung_store": ("state", "hold"),
    "slow_log": ("log", "slow"),
    "slow_store": ("state", "slow"),
}
# A member can notice these faults itself.
CAUSES = {"hung_log": "log_stalled", "hung_store": "apply_stalled", "slow_log": "log_slow"}


def prepare_disk(fault, member, preload):
    member.data_dir.mkdir(mode=0o700)
    member.environment = {
        "LD_PRELOAD": preload,
        "UNSYNCED_ROOT": member.data_dir / DISK_FAULTS[fault][0],
        "UNSYNCED_HOLD": member.directory / "hold",
        "UNSYNCED_DELAY": "sync:200000" if fault == "slow_log" else "sync:3000000",
        "UNSYNCED_DELAY_IF": member.directory / "slow",
    }


def inject(fault, member, network):
    """Returns the function that ends the fault."""
    if fault in DISK_FAULTS:
        switch = member.directory / DISK_FAULTS[fault][1]
        switch.touch()
        return switch.unlink
    if fault == "pause":
        member.signal(signal.SIGSTOP)
        return lambda: member.signal(signal.SIGCONT)
    if fault == "lost_volume":
        member.kill()
        shutil.rmtree(member.data_dir)
        member.start()
        return member.wait_ready
    network.block(member.name, {"no_egress": "dport", "no_ingress": "sport"}[fault], PEER_PORT)
    return network.heal


def run(fault, role, programs, directory, stack):
    troupe, preload, checker, go_program = programs
    network = stack.enter_context(contextlib.closing(Network(["m1", "m2", "m3"])))
    command = [troupe, "--memory-budget-bytes=64M", "--auto-rejoin"]
    cluster = Cluster(EtcdApi(), command, network, directory, Timing(100, 1000))
    members = list(cluster.members.values())
    for member in members if fault in DISK_FAULTS else []:
        prepare_disk(fault, member, preload)
    stack.enter_context(cluster)
    leader, (follower, healthy) = cluster.leader(), cluster.followers()
    faulty = cluster[leader if role == "leader" else follower]
    client = GoClient(go_program, members, cluster[healthy].address, directory / "history")
    stack.callback(client.kill)
    client.await_writes(20)

    heal = inject(fault, faulty, network)
    client.forget_waiting()
    end, gaps = time.monotonic() + FAULT_SECONDS, []
    while time.monotonic() < end:
        gaps.append(client.await_writes(1))
    if fault in CAUSES:
        assert faulty.metric(f'troupe_member_degraded{{cause="{CAUSES[fault]}"}}'), faulty.log_tail()
        assert cluster.leader() != faulty.name
    assert role == "leader" or cluster.leader() == leader, cluster.log_tails()

    heal()
    broken = client.finish()
    assert not broken, broken
    revision = cluster.status(healthy).header.revision
    wait_until(lambda: len(cluster.hashes(revision)) == 3, cluster.log_tails)
    assert len(set(cluster.hashes(revision).values())) == 1
    wait_until(lambda: not faulty.metric("(?:troupe_member_degraded|etcd_server_is_learner)"), faulty.log_tail)
    subprocess.run([checker, directory / "history"], check=True)
    print(f"{fault} on a {role}: {len(gaps)} writes during the fault, longest gap {max(gaps):.2f} s", flush=True)


def main():
    namespaces.enter()
    with tempfile.TemporaryDirectory() as scratch:
        programs = [*sys.argv[1:4], build(Path(scratch), HERE / "history_client.go")]
        for fault in sys.argv[4:]:
            for role in ("leader", "follower"):
                with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack:
                    run(fault, role, programs, Path(directory), stack)


if __name__ == "__main__":
    main()
