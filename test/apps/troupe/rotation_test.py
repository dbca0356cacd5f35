"""Replaces the CA and all certificates of a running cluster under load. Usage: rotation_test.py TROUPE"""

import itertools
import os
import pathlib
import sys
import threading
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from etcd_api import Client
from pki import CLIENT, Authority, Identity, install
from running_cluster import API, Running, until
from server_process import founding

PROGRAM = os.path.abspath(sys.argv.pop(1))
PUT = API.PutRequest(key=b"k", value=b"v").SerializeToString()


def put_once(member, identity):
    client = Client(member.address, tls=identity)
    answer = client.call("KV/Put", PUT, 60)
    client.close()
    return answer


class Writer(threading.Thread):
    """Puts without pause, on one connection or on a new one each time. Retries nothing."""

    def __init__(self, member, reconnects):
        super().__init__(daemon=True)
        self.requests, self.failures = 0, []
        self._member, self._reconnects = member, reconnects
        self._over = threading.Event()

    def run(self):
        kept = Client(self._member.address, tls=self._member.tls)
        while not self._over.is_set():
            answer = put_once(self._member, self._member.tls) if self._reconnects else kept.call("KV/Put", PUT, 60)
            if not answer.ok:
                self.failures.append(answer)
            self.requests += 1
        kept.close()

    def stop(self):
        self._over.set()
        self.join()


class Rotation(Running):
    def setUp(self):
        super().setUp()
        self.old, self.new = Authority(self.directory / "old"), Authority(self.directory / "new")
        self.members = founding(3, PROGRAM, self.directory, ["--election-timeout=3000"], "https")
        self.files, self.writers = {}, []
        for member in self.members:
            issued = self.old.issue(member.name)
            files = self.files[member] = Identity(install(member.directory / "ca.pem", issued.ca),
                                                  install(member.directory / "cert.pem", issued.certificate),
                                                  install(member.directory / "key.pem", issued.key))
            member.client_scheme = "https"
            member.arguments += files.server_flags() + files.peer_flags()

    def let_requests_pass(self):
        """Returns once each writer has completed a request that it started after this call."""
        for writer, before in [(each, each.requests) for each in self.writers]:
            until(lambda writer=writer, before=before: writer.requests > before + 1, "requests")

    def use_client(self, identity):
        for member in self.members:
            member.tls = identity
        self.let_requests_pass()

    def replace(self, target, *sources):
        install(target, *sources)
        self.let_requests_pass()

    def test_no_request_fails_and_a_restarted_member_rejoins(self):
        both = install(self.directory / "both.pem", self.old.root, self.new.root)
        old_client, new_client = (ca.issue("client", hosts=(), usage=CLIENT) for ca in (self.old, self.new))
        self.use_client(Identity(both, old_client.certificate, old_client.key))
        self.start(self.members)
        for member in self.members:
            until(lambda member=member: put_once(member, member.tls).ok, "a first write")
        for member, reconnects in itertools.product(self.members, (False, True)):
            self.writers.append(Writer(member, reconnects))
            self.writers[-1].start()
            self.addCleanup(self.writers[-1].stop)

        for files in self.files.values():
            self.replace(files.ca, both)
        for member, files in self.files.items():
            issued = self.new.issue(member.name)
            # Between these two steps the certificate and the key do not match.
            self.replace(files.certificate, issued.certificate)
            self.replace(files.key, issued.key)
        self.use_client(new_client)
        for files in self.files.values():
            self.replace(files.ca, self.new.root)

        for writer in self.writers:
            writer.stop()
        self.assertEqual([failure for writer in self.writers for failure in writer.failures], [])
        for member in self.members:
            self.assertEqual(put_once(member, Identity(both, old_client.certificate, old_client.key)).code,
                             "UNAVAILABLE")

        # The other members have not restarted, so they must have reloaded their peer certificates.
        follower = next(each for each in self.members if not each.metric("etcd_server_is_leader"))
        follower.kill()
        self.start([follower])
        until(lambda: put_once(follower, new_client).ok, follower.log_tail)
        for member in self.members:
            until(lambda member=member: member.metric("etcd_network_active_peers") == 2, member.log_tail)


if __name__ == "__main__":
    unittest.main()
