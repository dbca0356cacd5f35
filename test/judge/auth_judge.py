#!/usr/bin/env python3
"""The differential judge for auth: the same seeded auth calls, and KV, transaction, lease, watch, lock, election and
maintenance calls by users with few permissions, to real etcd and to a second server. Every response is compared.

Usage:
    auth_judge.py --right build/release/apps/troupe/troupe       # 20 seeds x 500 calls against etcd
    auth_judge.py --right ... --seed 17 --seeds 1                # replay
    auth_judge.py --right ... --nodes 3                          # a cluster, each seed through the next member
    auth_judge.py --right ... --recorded --seeds 6               # against recorded responses: see recording.py

Odd seeds use simple tokens and even seeds JWTs. auth_allowed.txt lists the accepted differences.
Exit status: 0 equal, 1 differences, 2 a server failed.
"""

import argparse
import collections
import itertools
import pathlib
import random
import shlex
import sys
import tempfile
from fnmatch import fnmatchcase

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

from auth_calls import ANONYMOUS, FORGER, AuthCalls, Call
from auth_client import API, CHEAP_HASHES, OK, Caller, Reply, jwt_flag, new_request, new_response
from compare import NOT_SENT, Comparison, Difference, read_rules, requests_in
from google.protobuf import text_format
from judge import FAST_START, memory_directory
from nodes import Nodes
from recording import HELP, NoRecording, Recording, tape_of
from server_process import ETCD, ServerFailed

RULES = read_rules(pathlib.Path(__file__).with_name("auth_allowed.txt"))


def properties(call):
    """The names by which a rule can select a call."""
    request = new_request(call.method, **call.fields)
    found = {call.method}
    if call.method == "KV/Txn":
        _, *inner = requests_in(request)
        if not any(each.compare if isinstance(each, API.TxnRequest) else True for each in [request, *inner]):
            found.add("txn without keys")
        puts = [each for each in inner if isinstance(each, API.PutRequest)]
        if any(isinstance(each, API.TxnRequest) for each in inner) or any(put.prev_kv or put.lease for put in puts):
            found.add("unchecked txn")
    elif call.method in ("Lock/Lock", "Election/Campaign", "Election/Proclaim"):
        found.add("unchecked txn")  # they put a key with a lease
    elif call.method == "Watch/Watch" and request.create_request.range_end == b"\0":
        found.add("watch from key")
    elif call.method == "Auth/UserGet" and not request.name:
        found.add("get of the empty user name")
    elif call.method == "Auth/RoleGet" and request.role == "root":
        found.add("get of the role root")
    return found


class Side:
    """One server, and the latest token that it issued to each user."""

    def __init__(self, caller, tape):
        self._caller, self._tape = caller, tape
        self.tokens = {FORGER: "unknown.1"}

    def send(self, call):
        def exchange():
            status, response = self._send(call)
            return status, None if response is None else response.SerializeToString()

        request = new_request(call.method, **call.fields)
        status, payload = self._tape.call((call.sender, call.method, request.SerializeToString()), exchange)
        return Reply(status, None if payload is None else new_response(call.method).FromString(payload))

    def _send(self, call):
        reply = self._caller.with_token(self.tokens.get(call.sender)).send(call.method, **call.fields)
        if reply.status != OK:
            return reply
        response = reply.response
        if call.method == "Auth/Authenticate":
            self.tokens[call.fields["name"]] = response.token
            response.token = response.token and "token"
        elif call.method == "Cluster/MemberList":
            del response.members[:]  # other addresses, and maybe another number of members
        elif call.method == "Maintenance/Status":
            response.ClearField("storageVersion")  # etcd raises it some time after its start
        elif call.method == "Watch/Watch" and response.canceled:
            return reply._replace(status=f"canceled {response.watch_id} {response.cancel_reason}")
        return reply


class Seed:
    def __init__(self, seed, left, right, tally):
        self._seed, self._tally = seed, tally
        version = left.send(Call(ANONYMOUS, "Maintenance/Status", {})).response.version
        self._is_3_4 = version.startswith("3.4.")
        self._sides = left, right
        self._rules = [rule for rule in RULES if version.startswith(("3.4.", "3.5.")) or rule.kind != "b"]
        self._comparison = Comparison(API, read_rules() + self._rules)
        self._comparison.in_lease_order = sorted
        self._uses_jwt = seed % 2 == 0

    def run(self, steps):
        """Returns whether the servers agree. Stops at the first difference, after which their states may differ."""
        calls = AuthCalls(random.Random(self._seed), self._uses_jwt)
        for step, call in enumerate(itertools.chain(itertools.islice(calls, steps), calls.final_reads()), 1):
            if calls.meets_duplicate_grant_bug(call):
                continue
            if self._is_3_4 and not calls.auth_enabled:
                call = call._replace(sender=ANONYMOUS)  # 3.4 checks tokens even while auth is off
            right = self._sides[1].send(call)
            rules = [rule for rule in self._rules if fnmatchcase(right.status, rule.right) and any(
                fnmatchcase(name, pattern) for name in properties(call) for pattern in rule.what.split(", "))]
            if any(rule.left == NOT_SENT for rule in rules):
                self._tally["not sent to etcd"] += 1
            else:
                left = self._sides[0].send(call)
                self._tally[f"{call.method} {left.status}"] += 1
                if found := self._differences(call, left, right, rules):
                    self._report(step, call, left, right, found)
                    return False
            calls.learn(call, *right)
            if right.status == OK and self._uses_jwt:
                self._drop_superseded_tokens(call)
        return True

    def _differences(self, call, left, right, rules):
        if left.status != right.status:
            allowed = any(fnmatchcase(left.status, rule.left) for rule in rules)
            return [] if allowed else [Difference("status", left.status, right.status)]
        if left.response is None:
            return []
        return [each for each in self._comparison.message_differences(left.response, right.response)
                if not self._comparison.allows(f"{call.method} {each.where}", str(each.left), str(each.right))]

    def _drop_superseded_tokens(self, call):
        """Troupe refuses a JWT after a new password or AuthDisable, and etcd only where it checks keys."""
        for side in self._sides:
            if call.method in ("Auth/UserAdd", "Auth/UserChangePassword"):
                side.tokens.pop(call.fields["name"], None)
            elif call.method == "Auth/AuthDisable":
                side.tokens = {FORGER: side.tokens[FORGER]}

    def _report(self, step, call, left, right, found):
        def shown(message):
            return "" if message is None else text_format.MessageToString(message, as_one_line=True)

        print(f"\nDIFFERENCE  seed {self._seed} step {step}   (replay: --seed {self._seed} --seeds 1)")
        print(f"  request: {call.sender} {call.method} {shown(new_request(call.method, **call.fields))}")
        for side, reply in ("left", left), ("right", right):
            print(f"  {side + ':':8} {reply.status} {shown(reply.response)}")
        for each in found:
            print(f"  {each.where}: {each.left!r} against {each.right!r}", flush=True)


def judge_seed(arguments, seed, tally, recording):
    with tempfile.TemporaryDirectory(prefix="judge-", dir=arguments.directory) as directory:
        work = pathlib.Path(directory)
        flags = [CHEAP_HASHES, *([jwt_flag(work)] if seed % 2 == 0 else [])]
        nodes = arguments.nodes
        with (
            recording.server(seed, Nodes(shlex.split(arguments.left), work / "left", 1, 0, flags + FAST_START)) as left,
            Nodes(shlex.split(arguments.right), work / "right", nodes, seed % nodes,
                  flags + (FAST_START if nodes == 1 else [])) as right,
            Caller(left) as left_caller,
            Caller(right) as right_caller,
        ):
            sides = Side(left_caller, tape_of(left)), Side(right_caller, tape_of(right))
            equal = Seed(seed, *sides, tally).run(arguments.steps)
            for side, server in ("left", left), ("right", right):
                if not server.running:
                    raise ServerFailed(f"seed {seed}: {side} has ended\n{server.log_tail()}")
            return equal


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--left", default=shlex.quote(ETCD), help="the reference etcd (default: ETCD_BIN)")
    parser.add_argument("--recorded", action="store_true", help=HELP)
    parser.add_argument("--right", required=True, help="the server under test")
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=20, help="the number of seeds")
    parser.add_argument("--steps", type=int, default=500, help="calls per seed")
    parser.add_argument("--nodes", type=int, default=1, help="members of the server under test")
    parser.add_argument("--directory", default=memory_directory(), help="the parent of the data directories")
    arguments = parser.parse_args()
    tally = collections.Counter()
    try:
        seeds = range(arguments.seed, arguments.seed + arguments.seeds)
        recording = Recording("auth_judge", shlex.split(arguments.left)) if arguments.recorded else NoRecording()
        differences = sum(not judge_seed(arguments, seed, tally, recording) for seed in seeds)
        recording.save()
    except ServerFailed as failure:
        print(f"SERVER FAILED: {failure}")
        return 2
    print(f"{tally.total()} calls over {arguments.seeds} seeds, {differences} differences")
    for label, count in sorted(tally.items()):
        print(f"  {count:6} {label}")
    return 1 if differences else 0


if __name__ == "__main__":
    sys.exit(main())
