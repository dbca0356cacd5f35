"""Validates watches behind two stacked relays while members and relays fail, compactions run and subscribers stall.

The members run in network namespaces. Every request and response goes into a journal, which the simulator's watch
validator compares with the cluster's history. The run also fails if it did not cover a case, or if a subscriber does
not continue after a fault. Exit status: 0 passed, 1 failed, 77 no namespaces.
"""

import argparse
import pathlib
import random
import shutil
import sys
import tempfile
import time

sys.path[1:1] = [str(pathlib.Path(__file__).resolve().parents[1] / name) for name in ("support", "faults")]
import namespaces
from etcd_api import EtcdApi
from relay_run import RelayRun
from server_process import ServerFailed

FAULTS = [
    RelayRun.kill_leader,
    RelayRun.stall_subscribers,
    RelayRun.compact,
    RelayRun.isolate_upstream_member,
    RelayRun.kill_outer_relay,
    RelayRun.compact_while_subscriber_stalls,
    RelayRun.pause_upstream_member,
    RelayRun.kill_inner_relay,
    RelayRun.kill_upstream_member,
    RelayRun.compact_while_inner_relay_is_down,
]
SLOW_FAULTS = [RelayRun.pause_upstream_member_until_failover, RelayRun.compact_while_inner_relay_is_paused]
MUST_HAPPEN = [
    "leaders killed", "upstream members killed", "upstream members isolated", "upstream members paused",
    "inner relays killed", "outer relays killed", "compactions", "subscribers stalled", "streams resumed",
    "catch-ups of the inner relay", "catch-ups of the outer relay", "watches compacted", "watches canceled",
    "events of watches from past", "events of watches from now", "events of watches from future",
    "events with prev_kv", "events of filtered watches", "responses with a transaction", "fragments",
    "progress responses", "progress notifications",
]


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("troupe", type=pathlib.Path)
    parser.add_argument("checker", help="the program check_watches")
    parser.add_argument("--server", help="the members' program (default: troupe)")
    parser.add_argument("--prefixes", action="store_true", help="the relays hold prefixes instead of all keys")
    parser.add_argument("--rounds", type=int, default=0, help="further rounds: all faults, in random order")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--keep", help="directory for the journal and the logs of a failed run")
    return parser.parse_args()


def execute(arguments, directory):
    """Returns what went wrong."""
    faults, order = list(FAULTS), random.Random(arguments.seed)
    for _ in range(arguments.rounds):
        faults += order.sample(FAULTS + SLOW_FAULTS, len(FAULTS + SLOW_FAULTS))
    troupe = str(arguments.troupe.resolve())
    server = [arguments.server or troupe]
    with RelayRun(EtcdApi(), server, troupe, directory, arguments.prefixes, arguments.seed) as run:
        began = time.monotonic()
        run.start()
        run.await_delivery()
        for fault in faults:
            print(f"{time.monotonic() - began:6.1f} s  {fault.__name__}", flush=True)
            fault(run)
            run.await_delivery()
        run.settle()
    print("\n".join(f"{count:8} {what}" for what, count in sorted(run.seen.items())))
    verdict = run.journal.validate(arguments.checker, directory / "journal")
    print(verdict.stdout, end="")
    wrong = [f"never happened: {what}" for what in MUST_HAPPEN if not run.seen[what]]
    return [*wrong, "the validator rejects the journal"] if verdict.returncode else wrong


def main():
    arguments = parse_arguments()
    namespaces.enter()
    directory = pathlib.Path(tempfile.mkdtemp(dir="/run"))
    try:
        wrong = execute(arguments, directory)
    except ServerFailed as failure:
        wrong = [str(failure)]
    for line in wrong:
        print(f"FAILED with seed {arguments.seed}: {line}")
    if wrong and arguments.keep:
        shutil.copytree(directory, arguments.keep, ignore=shutil.ignore_patterns("data"), dirs_exist_ok=True)
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
