"""Bootstrap through a discovery service. Usage: v3_discovery_test.py TROUPE"""

import os
import signal
import sys
import unittest

from discovering_member import Discovering, member_id
from pki import Authority
from running_cluster import Server, etcdctl
from server_process import ETCD

PROGRAM = os.path.abspath(sys.argv.pop(1))
TOKEN = "4f9d1c-token"
REGISTRY = f"/_etcd/registry/{TOKEN}"
WAITING = "waiting for peers from discovery service"
RETRYING = "retry connecting to discovery service"


class Service(Discovering):
    program = PROGRAM

    def start_store(self, size=None, program=PROGRAM):
        self.store = Server(program, self.directory / "store")
        self.start([self.store])
        if size is not None:
            self.put("_config/size", size)

    def put(self, key, value):
        etcdctl([self.store], "put", "--", f"{REGISTRY}/{key}", str(value))

    def registered(self):
        lines = etcdctl([self.store], "get", "--prefix", f"{REGISTRY}/members").split()
        return dict(zip(lines[::2], lines[1::2], strict=True))

    def member(self, name, *arguments):
        return self.new_member(name, f"--discovery-token={TOKEN}", f"--discovery-endpoints={self.store.address}",
                               *arguments)

    def bootstrap_three(self):
        members = [self.member(name) for name in ("m1", "m2", "m3")]
        self.start(members)
        ids = {each.name: member_id(each.peer_url, TOKEN) for each in members}
        self.assert_one_cluster(members, ids)
        self.assertEqual(self.registered(),
                         {f"{REGISTRY}/members/{ids[each.name]:x}": f"{each.name}={each.peer_url}" for each in members})
        return members

    def test_three_members_bootstrap_through_etcd(self):
        self.start_store(3, ETCD)
        self.bootstrap_three()

    def test_three_members_bootstrap_through_troupe_and_restart_without_it(self):
        self.start_store(3)
        members = self.bootstrap_three()
        self.assert_refused(self.member("m4"), "cluster is full")
        self.assertEqual(len(self.registered()), 3)

        members[2].kill()
        members[2].data_dir = self.directory / "empty"
        self.assert_refused(members[2], "has already been bootstrapped")
        members[2].data_dir = members[2].directory / "data"

        for each in self.store, *members:
            each.kill()
        self.start(members)
        self.assert_one_cluster(members)
        self.assertIn("discovery is ignored", members[0].log())
        self.assertNotIn(TOKEN, members[0].log_path.read_text())

    def test_waiting_ends_on_sigterm_and_resumes_across_restarts_of_member_and_store(self):
        self.start_store(2)
        first, second = self.member("m1"), self.member("m2")
        first.start()
        first.wait_for_log(WAITING)
        first.signal(signal.SIGTERM)
        self.assertEqual(first.wait_end(), -signal.SIGTERM)
        self.assertIn("received signal while starting", first.log())
        self.assertFalse(first.data_dir.exists())

        first.start()
        first.wait_for_log(WAITING)
        self.store.kill()
        self.start([self.store, second])
        first.wait_ready()
        self.assert_one_cluster([first, second])

    def test_retries_until_the_store_is_up(self):
        self.start_store(1)
        self.store.kill()
        member = self.member("m1", "--discovery-dial-timeout=100ms", "--discovery-request-timeout=900ms")
        member.start()
        member.wait_for_log(RETRYING)
        self.start([self.store])
        member.wait_ready()
        self.assert_one_cluster([member])

    # GHSA-9gp7-6833-wv89
    def test_refuses_a_missing_or_invalid_size(self):
        self.start_store()
        member = self.member("m1")
        self.assert_refused(member, "size key not found")
        for size in "0", "-1", "three", "", "1.5", "99999999999999999999":
            self.put("_config/size", size)
            self.assert_refused(member, "size key is bad")
        self.assertEqual(self.registered(), {})

    def test_refuses_a_duplicate_name_or_url_without_changing_the_registry(self):
        self.start_store(3)
        first = self.member("m1")
        first.start()
        first.wait_for_log(WAITING)
        before = self.registered()
        namesake = self.member("other")
        namesake.name = "m1"
        self.assert_refused(namesake, 'two members have the name "m1"')
        twin = self.member("m2")
        twin.peer_address = first.peer_address
        self.assert_refused(twin, "duplicate member", f"m1={first.peer_url}")
        overlapping = self.member("m3", f"--initial-advertise-peer-urls={first.peer_url},http://127.0.0.1:1")
        self.assert_refused(overlapping, "duplicate url")
        self.assertEqual(self.registered(), before)

    def test_skips_a_value_that_is_no_registration_and_refuses_an_invalid_url(self):
        self.start_store(1)
        self.put("members/1", "m0=nowhere")
        member = self.member("m1")
        self.assert_refused(member, "invalid peer URL", "m0=nowhere")
        self.put("members/1", "note")
        self.start([member])
        self.assertIn("invalid peer info returned from discovery service", member.log())

    def test_a_deleted_registration_frees_its_place(self):
        self.start_store(3)
        self.put("members/1", "stale=http://127.0.0.1:1")
        first, *others = [self.member(name) for name in ("m1", "m2", "m3")]
        first.start()
        first.wait_for_log(WAITING)
        etcdctl([self.store], "del", f"{REGISTRY}/members/1")
        self.start(others)
        first.wait_ready()
        self.assert_one_cluster([first, *others])

    def test_logs_in_over_mutual_tls(self):
        authority = Authority(self.directory / "pki")
        self.store = Server(PROGRAM, self.directory / "store", ["--bcrypt-cost=4"]).secure(authority)
        self.start([self.store])
        tls = self.store.tls
        for command in (["put", f"{REGISTRY}/_config/size", "1"], ["user", "add", "root:hunter2"],
                        ["user", "grant-role", "root", "root"], ["auth", "enable"]):
            etcdctl([self.store], *tls.ctl_flags(), *command)
        identity = [f"--discovery-cert={tls.certificate}", f"--discovery-key={tls.key}"]
        trusting = [*identity, f"--discovery-cacert={tls.ca}"]

        untrusting = self.member("untrusting", *identity, "--discovery-request-timeout=1s")
        untrusting.start()
        self.assert_refused(self.member("wrong", *trusting, "--discovery-user=root:wrong"), "authentication failed")
        self.assert_refused(self.member("unread", "--discovery-cacert=missing.pem"), "missing.pem")
        untrusting.wait_for_log("set --discovery-cacert")

        member = self.member("m1", *trusting, "--discovery-user=root", "--discovery-password=hunter2")
        self.start([member])
        self.assertNotIn("hunter2", member.log())
        unverified = self.member("m2", *identity, "--discovery-insecure-skip-tls-verify",
                                 "--discovery-user=root:hunter2")
        self.assert_refused(unverified, "cluster is full")

    def test_refuses_etcd_data_and_malformed_endpoints_without_waiting_for_the_store(self):
        self.store = Server(ETCD, self.directory / "m1")
        with self.store:
            pass
        self.assert_refused(self.member("m1"), "troupectl migrate")
        member = self.member("m2", "--discovery-endpoints=http://root:hunter2@127.0.0.1")
        self.assert_refused(member, "must be host:port")
        self.assertNotIn("hunter2", member.log())


if __name__ == "__main__":
    unittest.main()
