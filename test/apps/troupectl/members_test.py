"""Members by name, and the endpoint that `snapshot save` picks. Usage: members_test.py TROUPECTL TROUPE"""

import sys
from concurrent.futures import ThreadPoolExecutor

import grpc
from command_case import CommandCase, main

# isort: split
from auth_client import Caller, new_response
from server_process import ETCD, Server, free_port, wait_until


class ClusterWithFailingAdditions(grpc.GenericRpcHandler):
    """A mock with a stopped member m2. Each MemberAdd fails with the next of `errors`, until none is left."""

    def __init__(self, errors):
        self.errors = list(errors)
        self.additions = 0

    def service(self, details):
        method = details.method.removeprefix("/etcdserverpb.")
        return grpc.unary_unary_rpc_method_handler(lambda _, context: self.respond(method, context))

    def respond(self, method, context):
        response = new_response(method)
        if method == "Cluster/MemberList":
            response.members.add(ID=2, name="m2", peerURLs=["http://127.0.0.1:1"])
        if method == "Cluster/MemberAdd":
            self.additions += 1
            if self.errors:
                context.abort(*self.errors.pop(0))
        return response.SerializeToString()


class Members(CommandCase):
    def members(self):
        return {member.ID: member for member in self.caller.call("Cluster/MemberList", linearizable=True).members}

    def add_learner(self, name, program=sys.argv[2]):
        """Starts a cluster of the voter m1 and a learner."""
        self.server = self.enterContext(Server(program, self.home / self.id(), ["--strict-reconfig-check=false"]))
        self.caller = self.enterContext(Caller(self.server))
        if program == ETCD:  # An etcd member exits if it joins before the cluster version is decided.
            wait_until(lambda: self.server.metric("etcd_cluster_version"), "the cluster version")
        learner = Server(program, self.server.directory / "learner", ["--initial-cluster-state=existing"])
        learner.name = name
        learner.initial_cluster = f"first={self.server.peer_url},{name}={learner.peer_url}"
        added = self.caller.call("Cluster/MemberAdd", peerURLs=[learner.peer_url], isLearner=True).member.ID
        self.assertIn("no member has the name", self.ctl("member", "remove", "", code=1)[1])
        self.enterContext(learner)
        wait_until(lambda: self.members()[added].name, "the learner's name")
        return learner, added

    def test_commands_take_a_name_even_if_it_is_hexadecimal(self):
        learner, added = self.add_learner("db2")
        self.assertIn(f"{added:x} updated", self.ctl("member", "update", "db2", f"--peer-urls={learner.peer_url}")[0])

        def promote():
            """Like etcd, the leader refuses until the learner has acknowledged the update."""
            try:
                return self.ctl("member", "promote", "db2")[0]
            except AssertionError as refusal:
                self.assertIn("in sync with leader", str(refusal))
                return None

        self.assertIn(f"{added:x} promoted", wait_until(promote, "the promotion"))
        self.assertIn(f"to {added:x}", self.ctl("move-leader", "db2")[0])
        self.assertIn("Leadership transferred", self.ctl("move-leader", "--find-leader", "m1")[0])
        self.assertIn("member not found", self.ctl("member", "remove", "db2", program=self.etcdctl, code=1)[1])
        self.ctl("member", "remove", "db2")
        self.assertNotIn(added, self.members())

    def test_update_sets_a_priority_and_peer_urls(self):
        learner, added = self.add_learner("m2")
        self.assertNotIn("PRIORITY", self.ctl("status")[0])
        self.assertIn('"name":"m2"', self.ctl("member", "update", f"{added:x}", "--leader-priority=7", "-w", "json")[0])
        urls = {learner.peer_url, f"http://127.0.0.1:{free_port()}"}
        self.ctl("member", "update", "m2", "--leader-priority=0", f"--peer-urls={','.join(urls)}")
        self.assertEqual(set(self.members()[added].peerURLs), urls)
        self.ctl("member", "update", "m2", "--leader-priority=1", "--peer-urls=bad", code=1)
        for bad in ("", "-1", "high", "1.5", str(2**32)):
            self.assertIn("whole number", self.ctl("member", "update", "m2", f"--leader-priority={bad}", code=128)[1])
        self.assertIn("member not found", self.ctl("member", "update", "abc", "--leader-priority=1", code=1)[1])
        self.assertRegex(self.ctl("status")[0], r"PRIORITY.*\nm1 .* ok +100 .*\nm2 .* ok +0 ")

    def test_a_priority_needs_troupe(self):
        update = ("member", "update", "m1", "--leader-priority=1")
        with Server(ETCD, self.home / "etcd") as etcd:
            self.assertIn("it is etcd or an older", self.ctl(*update, endpoints=etcd.address, code=4)[1])

    def test_a_duplicate_name_needs_the_id(self):
        learner, added = self.add_learner("m1", ETCD)  # Troupe refuses a duplicate name
        self.assertIn("more than one member", self.ctl("member", "remove", "m1", code=1)[1])
        learner.kill()
        self.assertIn(f"{added:x} removed", self.ctl("member", "replace", f"{added:x}")[0])

    def test_replace_retries_the_addition_once_after_a_timeout(self):
        deadline = grpc.StatusCode.DEADLINE_EXCEEDED, "context deadline exceeded"
        timeout = grpc.StatusCode.UNAVAILABLE, "etcdserver: request timed out"
        refusal = grpc.StatusCode.FAILED_PRECONDITION, "etcdserver: Peer URLs already exists"
        for errors, additions, code in ([deadline], 2, 0), ([timeout], 2, 0), ([timeout] * 2, 2, 1), ([refusal], 1, 1):
            with self.subTest(errors=errors):
                cluster = ClusterWithFailingAdditions(errors)
                server = grpc.server(ThreadPoolExecutor(), [cluster])
                port = server.add_insecure_port("127.0.0.1:0")
                server.start()
                self.addCleanup(server.stop, None)
                output = "".join(self.ctl("member", "replace", "m2", endpoints=f"127.0.0.1:{port}", code=code))
                self.assertIn("finish with 'member add m2" if code else 'ETCD_NAME="m2"', output)
                self.assertEqual(cluster.additions, additions)

    def test_snapshot_save_skips_unhealthy_endpoints_but_not_a_full_member(self):
        learner, added = self.add_learner("m2")
        self.caller.call("Maintenance/Alarm", action="ACTIVATE", alarm="NOSPACE", memberID=added)
        endpoints = f"{learner.address},{self.server.address}"
        _, notes = self.ctl("snapshot", "save", "saved", "--dial-timeout=30s", endpoints=endpoints)
        self.assertIn(f"Saving from endpoint {self.server.address}", notes)
        self.ctl("snapshot", "status", "saved")
        endpoints = f"127.0.0.1:{free_port()},{learner.address}"
        _, error = self.ctl("snapshot", "save", "none", "--dial-timeout=200ms", endpoints=endpoints, code=5)
        self.assertIn("no endpoint is healthy", error)
        self.assertEqual(list(self.home.glob("none*")), [])


if __name__ == "__main__":
    main()
