"""What the tests of both discovery methods share."""

import hashlib
import json

from running_cluster import API, Client, Running, Server, etcdctl, until


def member_id(url: str, token: str) -> int:
    """As etcd derives it."""
    return int.from_bytes(hashlib.sha1((url + token).encode()).digest()[:8], "big")


class Member(Server):
    """A server without --initial-cluster."""

    def _flags(self):
        flags = super()._flags()
        return flags[:flags.index("--initial-cluster")]

    def log(self) -> str:
        """Of the current run."""
        return self._log_of_this_run().decode()

    def wait_for_log(self, text: str) -> None:
        until(lambda: text in self.log(), lambda: f"{text!r} in\n{self.log_tail()}")


def state_hash(member: Server) -> int | None:
    client = Client(member.address)
    reply = client.call("Maintenance/Hash", b"", 30.0)
    client.close()
    return API.HashResponse.FromString(reply.payload).hash if reply.ok else None


class Discovering(Running):
    def new_member(self, name, *arguments):
        member = Member(self.program, self.directory / name, arguments)
        member.name = name
        self.addCleanup(member.kill)
        return member

    def assert_refused(self, member, *texts):
        member.start()
        self.assertEqual(member.wait_end(), 1, member.log_tail())
        error = json.loads(member.log().splitlines()[-1])["error"]
        for text in texts:
            self.assertIn(text, error)

    def assert_one_cluster(self, members, ids=None):
        """They replicate a write, know each other by name, and have the same state."""
        def listed():
            return json.loads(etcdctl(members[:1], "member", "list", "-w", "json"))["members"]

        until(lambda: {each.get("name") for each in listed()} == {each.name for each in members}, listed)
        if ids:
            self.assertEqual({each["name"]: each["ID"] for each in listed()}, ids)
        value = str(self.statuses(members[:1])[members[0]]["header"]["revision"])
        etcdctl(members[:1], "put", "key", value)
        for member in members:
            self.assertEqual(etcdctl([member], "get", "key"), f"key\n{value}\n")
        until(lambda: len(hashes := {state_hash(each) for each in members}) == 1 and None not in hashes, "equal states")
