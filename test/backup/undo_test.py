"""Gets deleted and compacted keys back from a backup. Usage: undo_test.py TROUPECTL TROUPE [Undo|Kubernetes]"""

import json
import os
import re
import shlex
import shutil
import unittest

from backup_case import TROUPE, BackupCase, main, member_flags

from api_server import ApiServer
from deadlines import PATIENCE_SECONDS
from pki import Authority
from server_process import founding, wait_until

APISERVER = os.environ.get("KUBE_APISERVER") or shutil.which("kube-apiserver")
NAMESPACE = "/api/v1/namespaces/shop"
RESOURCES = {"configmaps": 150, "secrets": 3, "serviceaccounts": 3, "events": 3}


class Undo(BackupCase):
    def test_reads_a_compacted_revision_or_a_time_from_the_backup(self):
        member = self.running_troupe()
        recorder = self.record([member])
        recorder.sync()
        first = self.put(member, b"first")
        self.put(member, b"second")
        moment = recorder.mark()
        self.caller(member).call("KV/Compact", revision=self.put(member, b"third"))
        recorder.stop()
        for flag, value in ((f"--to-revision={first}", b"first"), (f"--to-time={moment}", b"second")):
            self.ctl("undo", "key", flag, "--yes", f"--from={self.location}", f"--endpoints={member.address}")
            self.assertEqual(self.value(member), value)
        self.assertEqual(list(self.home.glob("troupectl-*")), [])

    def test_one_run_takes_several_prefixes_and_keys(self):
        member = self.running_troupe()
        client = self.caller(member)
        keys = [b"ns/shop", b"ns/shop2", b"pods/shop/a", b"pods/shop/b/c", b"sets/shop/a"]
        revision = max(client.call("KV/Put", key=key).header.revision for key in keys)
        self.record([member]).stop()
        client.call("KV/DeleteRange", key=b"a", range_end=b"z")
        for other in ("sets/shop/", "--exact=ns/shop"):
            refusal = self.undo(member, f"--to-revision={revision}", "--prefix", other, "", code=128)
            self.assertIn("empty prefix", refusal)
        output = self.undo(member, f"--to-revision={revision}", "--exact=ns/shop,pods/shop/a", "--prefix",
                           "sets/shop/", "pods/shop/b/", "pods/shop/", "sets/shop/")
        self.assertEqual(re.findall("create (.*)", output), ["ns/shop", "sets/shop/a", "pods/shop/a", "pods/shop/b/c"])
        self.assertEqual(client.call("KV/Range", key=b"a", range_end=b"z").count, 4)
        self.ctl(*shlex.split(re.search("To undo this: (.*)", output)[1])[1:], "--yes")
        self.assertEqual(client.call("KV/Range", key=b"a", range_end=b"z").count, 0)


@unittest.skipUnless(APISERVER, "needs kube-apiserver in PATH or in KUBE_APISERVER")
class Kubernetes(BackupCase):
    def start_api_server(self, members):
        self.server = ApiServer(APISERVER, self.home, self.authority, members)
        self.addCleanup(self.server.kill)
        wait_until(lambda: self.server.request("GET", "/readyz")[0] == 200, self.server.log_tail, 5 * PATIENCE_SECONDS)

    def request(self, method, path, body=None):
        status, response = self.server.request(method, path, body)
        self.assertIn(status, (200, 201), response)
        return json.loads(response)

    def objects(self):
        """The namespace and its objects, and apart from them their resource versions."""
        paths = ["/api/v1/namespaces?fieldSelector=metadata.name=shop", *(f"{NAMESPACE}/{name}" for name in RESOURCES)]
        items = [item for path in paths for item in self.request("GET", path)["items"]]
        return items, [int(item["metadata"].pop("resourceVersion")) for item in items]

    def create_namespace(self):
        self.request("POST", "/api/v1/namespaces", {"metadata": {"name": "shop"}})
        for resource, count in RESOURCES.items():
            for n in range(count):
                # Each resource ignores the fields that it does not have.
                self.request("POST", f"{NAMESPACE}/{resource}", {
                    "metadata": {"name": f"n{n}"}, "data": {"k": f"{n:04}"}, "involvedObject": {"namespace": "shop"}})

    def delete_namespace(self):
        """Also does the work of the namespace controller."""
        namespace = self.request("DELETE", NAMESPACE)
        for resource in RESOURCES:
            self.request("DELETE", f"{NAMESPACE}/{resource}")
        self.request("PUT", f"{NAMESPACE}/finalize", namespace | {"spec": {"finalizers": []}})
        self.assertEqual(self.objects(), ([], []))

    def test_gets_a_deleted_namespace_back_by_undo_and_by_restore(self):
        self.authority = Authority(self.home / "pki")
        members = self.enterContext(founding(3, TROUPE, self.home / "first", authority=self.authority))
        store, tls = self.caller(members[0]), members[0].tls.ctl_flags()
        recorder = self.record(members, *tls)
        recorder.sync()
        self.start_api_server(members)
        self.create_namespace()
        objects, versions = self.objects()
        self.assertEqual(len(objects), 1 + sum(RESOURCES.values()))
        self.delete_namespace()
        store.call("KV/Compact", revision=store.call("KV/Range", key=b"any").header.revision)
        recorder.sync()

        undo = ("undo", f"--endpoints={members[0].url}", *tls, f"--to-revision={max(versions)}", "--yes")
        self.assertIn("is compacted", self.ctl(*undo, "/registry/namespaces/shop", code=1))
        self.ctl(*undo, f"--from={self.location}", "--exact=/registry/namespaces/shop", "--prefix",
                 *(f"/registry/{resource}/shop/" for resource in RESOURCES))
        self.assertEqual(self.objects()[0], objects)
        self.request("POST", f"{NAMESPACE}/configmaps", {"metadata": {"name": "later"}})

        self.ctl("snapshot", "save", "saved.db", f"--endpoints={members[0].url}", *tls)
        saved = self.objects()
        recorder.stop()

        self.restore_and_check(members, ("backup", "restore", f"--from={self.location}", f"--revision={max(versions)}"),
                               (objects, versions))
        self.restore_and_check(members, ("snapshot", "restore", "saved.db"), saved)

    def restore_and_check(self, members, command, expected):
        """The API server keeps running. Its cache must drop an object of the discarded history, and follow again."""
        def cached_names():
            status, body = self.server.request("GET", f"{NAMESPACE}/configmaps?resourceVersion=0")
            return status == 200 and [item["metadata"]["name"] for item in json.loads(body)["items"]]

        def create(name):
            created = self.request("POST", f"{NAMESPACE}/configmaps", {"metadata": {"name": name}})
            wait_until(lambda: name in (cached_names() or ()), self.server.log_tail)
            return int(created["metadata"]["resourceVersion"])

        discarded = create("discarded")
        members.kill()
        for member in members:
            shutil.rmtree(member.data_dir)
            self.ctl(*command, *member_flags(member))
        members.start()
        wait_until(lambda: "discarded" not in (cached_names() or ["discarded"]), self.server.log_tail,
                   5 * PATIENCE_SECONDS)
        wait_until(lambda: all(self.server.request("GET", f"{NAMESPACE}/{name}")[0] == 200 for name in RESOURCES),
                   self.server.log_tail)
        self.assertEqual(self.objects(), expected)
        self.assertGreater(create(f"after-{command[0]}"), discarded)
        stale = f"{NAMESPACE}/configmaps?resourceVersion={discarded}&resourceVersionMatch=Exact"
        self.assertEqual(self.server.request("GET", stale)[0], 410)


if __name__ == "__main__":
    main()
