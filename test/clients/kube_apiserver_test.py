"""Runs kube-apiserver on three members with mutual TLS. Kills their leader, restarts, upgrades or migrates them.

Usage: kube_apiserver_test.py TROUPE TROUPECTL [CLASS ...]
Takes kube-apiserver from KUBE_APISERVER or PATH; exits with 77 without it.
"""

import contextlib
import itertools
import json
import os
import pathlib
import re
import secrets
import signal
import subprocess
import sys
import tempfile
import time
import unittest

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[1] / name) for name in ("support", "upgrade")]
import api_server
import previous_release
from auth_client import Caller
from deadlines import PATIENCE_SECONDS
from etcd_api import Client, EtcdApi
from leader_events import Repeater, restart
from pki import Authority
from relay_process import Relay
from server_process import ETCD, ServerFailed, founding, wait_until

PROGRAM, TROUPECTL = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"


def config_map(name, value="v", **metadata):
    return {"metadata": {"name": name, "labels": {"test": "yes"}, **metadata}, "data": {"k": value}}


class ApiServerCase(unittest.TestCase):
    program, flags = PROGRAM, ("--watch-progress-notify-interval=5s",)
    api_flags = ()

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ca = Authority(self.directory / "pki")
        self.members = founding(3, self.program, self.directory, self.flags, authority=self.ca)
        self.enterContext(self.members)
        self.start_api_server(*self.api_flags)

    def start_api_server(self, *flags):
        endpoints = self.endpoints(self.directory, self.ca)
        self.server = api_server.ApiServer(APISERVER, self.directory, self.ca, endpoints, flags)
        self.addCleanup(self.server.kill)
        self.server.wait_ready()

    def endpoints(self, _directory, _ca):
        return self.members

    def wait_for(self, method, path, body=None, statuses=(200,)):
        wait_until(lambda: self.server.request(method, path, body)[0] in statuses, self.server.log_tail,
                   5 * PATIENCE_SECONDS)

    def create(self, names):
        for name in names:
            # 409: an earlier attempt was applied, but its response was lost.
            self.wait_for("POST", CONFIG_MAPS, config_map(name), (201, 409))

    def get(self, path):
        status, body = self.server.request("GET", path)
        self.assertEqual(status, 200, body)
        return json.loads(body)

    def watch(self, version):
        """The response, with one event of the test's objects per line."""
        connection = self.server.connect()
        self.addCleanup(connection.close)
        connection.request("GET", f"{CONFIG_MAPS}?watch=1&labelSelector=test&resourceVersion={version}")
        return connection.getresponse()

    def updater(self, name):
        """Returns a function that reads the object and updates it at the version that it has read."""
        self.create([name])

        def request(method, body=None):
            status, response = self.server.request(method, f"{CONFIG_MAPS}/{name}", body)
            if status != 200:
                raise ServerFailed(f"{method} {name}: {status} {response}")
            return json.loads(response)

        def update():
            found = request("GET")
            request("PUT", {**found, "data": {"k": found["data"]["k"] + "v"}})

        return update


class Kubernetes(ApiServerCase):
    def listed(self):
        """The names of the test's objects, read in pages."""
        names, token = [], ""
        while token is not None:
            page = self.get(f"{CONFIG_MAPS}?labelSelector=test&limit=7&continue={token}")
            names += [item["metadata"]["name"] for item in page["items"]]
            token = page["metadata"].get("continue")
        return names

    def test_serves_writes_lists_and_a_watch_across_a_leader_kill(self):
        before, after = ([f"{prefix}-{n:02}" for n in range(30)] for prefix in ("a", "b"))
        watch = self.watch(self.get(CONFIG_MAPS)["metadata"]["resourceVersion"])

        self.create(before)
        self.assertEqual(self.listed(), before)
        leader = self.members.leader()
        leader.kill()
        self.create(after)
        self.assertEqual(self.listed(), before + after)

        path = f"{CONFIG_MAPS}/{before[0]}"
        read_at = self.get(path)["metadata"]["resourceVersion"]
        for value, status in (("new", 200), ("stale", 409)):
            update = config_map(before[0], value, resourceVersion=read_at)
            self.assertEqual(self.server.request("PUT", path, update)[0], status)
        self.assertEqual(self.server.request("DELETE", path)[0], 200)

        expected = [*(("ADDED", name) for name in before + after), ("MODIFIED", before[0]), ("DELETED", before[0])]
        events = [json.loads(watch.readline()) for _ in expected]
        self.assertEqual([(each["type"], each["object"]["metadata"].get("name")) for each in events], expected)

        leader.start()
        leader.wait_ready()
        self.wait_for("GET", "/readyz")
        api, client = EtcdApi(), Client(leader.address, tls=leader.tls)
        self.addCleanup(client.close)
        stored = api.RangeRequest(key=b"/registry/configmaps/default/a", range_end=b"/registry/configmaps/default/c")
        answer = client.call("KV/Range", stored.SerializeToString())
        self.assertEqual(api.RangeResponse.FromString(answer.payload).count, len(before + after) - 1, answer)


class BehindRelay(Kubernetes):
    def endpoints(self, directory, ca):
        flags = ["--watch-progress-notify-interval=5s", *self.members[0].tls.ctl_flags()]
        return [self.enterContext(Relay(PROGRAM, directory / "relay", self.members, flags).secure(ca))]


class RollingRestarts(ApiServerCase):
    def test_returns_no_error_during_ten_rolling_restarts(self):
        with contextlib.ExitStack() as stack:
            updates = {name: stack.enter_context(Repeater(self.updater(name))) for name in "abcd"}
            for member in 10 * self.members:
                restart(self.members, member)
                time.sleep(3)  # so that kube-apiserver has reconnected when the next member stops
                for each in updates.values():
                    each.await_progress()
        for name, each in updates.items():
            print(f"{name}: {each.acknowledged} updates, the slowest in {each.slowest:.2f} s")
            self.assertEqual(each.errors, [])
            self.assertEqual(len(self.get(f"{CONFIG_MAPS}/{name}")["data"]["k"]), 1 + each.acknowledged)


class Upgrade(ApiServerCase):
    def setUp(self):
        self.program = str(previous_release.build() / "troupe")
        super().setUp()

    def test_fails_no_update_and_loses_no_event(self):
        updater = self.updater("a")
        watch = self.watch(self.get(CONFIG_MAPS)["metadata"]["resourceVersion"])
        with Repeater(updater, 0.02) as updates:
            for member in self.members:
                member.use([PROGRAM])
                restart(self.members, member)
                time.sleep(3)  # so that kube-apiserver has reconnected when the next member stops
                updates.await_progress()
            self.members[0].wait_for_feature_level()
            updates.await_progress()
        print(f"{updates.acknowledged} updates, the slowest in {updates.slowest:.2f} s")
        self.assertEqual(updates.errors, [])
        applied = len(self.get(f"{CONFIG_MAPS}/a")["data"]["k"]) - 1
        self.assertEqual(applied, updates.acknowledged)
        sizes = [len(json.loads(watch.readline())["object"]["data"]["k"]) for _ in range(applied)]
        self.assertEqual(sizes, list(range(2, applied + 2)))


class Runaway(ApiServerCase):
    flags = (f"--quota-backend-bytes={40 << 20}",)
    api_flags = ("--etcd-compaction-interval=3s",)
    LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"

    def ctl(self, *arguments):
        member = self.members[0]
        command = [TROUPECTL, f"--endpoints={member.url}", *member.tls.ctl_flags(), *arguments]
        return subprocess.check_output(command, text=True, timeout=PATIENCE_SECONDS)

    def fill(self):
        """Creates objects with finalizers until that is refused, and returns their paths."""
        self.wait_for("POST", self.LEASES, {"metadata": {"name": "node"}}, (201, 409))
        wait_until(lambda: self.ctl("get", "compact_rev_key"), "the first compaction")
        for number in itertools.count():
            created = config_map(f"r{number}", secrets.token_urlsafe(40_000), finalizers=["example.com/hold"])
            status, body = self.server.request("POST", CONFIG_MAPS, created)
            if status != 201:
                self.assertIn(b"database space exceeded", body)
                return [f"{CONFIG_MAPS}/r{each}" for each in range(number)]

    def update(self, path, change):
        """Returns the status of a PUT of the object after `change(object)`."""
        found = self.get(path)
        change(found)
        return self.server.request("PUT", path, found)[0]

    def renew_node_lease(self):
        status = self.update(f"{self.LEASES}/node", lambda it: it.update(spec={"holderIdentity": secrets.token_hex()}))
        self.assertEqual(status, 200)

    def delete_and_create(self, paths):
        """Retries as controllers do. A deletion is an update first, so it may have to wait for a compaction."""
        for path in paths:
            self.wait_for("DELETE", path)
            wait_until(lambda path=path: self.update(path, lambda it: it["metadata"].pop("finalizers")) == 200, path)
            self.assertEqual(self.server.request("GET", path)[0], 404)
        self.wait_for("POST", CONFIG_MAPS, config_map("resumed"), (201,))
        self.assertEqual(self.ctl("alarm", "list"), "")

    def test_a_quota_stops_one_resource_type_until_its_objects_are_deleted(self):
        self.ctl("quota", "set", "/registry/*/", "--bytes=5MiB")
        paths = self.fill()
        # The member that is asked may lag behind the one that refused.
        wait_until(lambda: re.search(r"/registry/configmaps/ .* refuses new", self.ctl("quota", "list")), "the state")
        self.assertEqual(self.ctl("alarm", "list"), "")
        self.renew_node_lease()
        secret = {"metadata": {"name": "other"}}
        self.assertEqual(self.server.request("POST", "/api/v1/namespaces/default/secrets", secret)[0], 201)
        self.delete_and_create(paths)

    def test_nospace_ends_once_objects_are_deleted(self):
        paths = self.fill()
        self.assertIn("NOSPACE", self.ctl("alarm", "list"))
        self.renew_node_lease()
        self.delete_and_create(paths)


class FullFolder(ApiServerCase):
    api_flags = ("--etcd-compaction-interval=0", "--disable-admission-plugins=ServiceAccount")
    ctl = Runaway.ctl

    def test_pods_are_deleted_without_a_compaction(self):
        self.ctl("quota", "set", "/registry/*/", "--bytes=2MiB")
        self.create(["first"])  # waits for the namespace
        pods, paths = "/api/v1/namespaces/default/pods", []
        spec = {"nodeName": "node", "containers": [{"name": "c", "image": "i"}]}
        for number in itertools.count():
            metadata = {"name": f"p{number}", "annotations": {"a": "x" * 50_000}, "finalizers": ["example.com/hold"]}
            status, body = self.server.request("POST", pods, {"metadata": metadata, "spec": spec})
            if status != 201:
                self.assertIn(b"database space exceeded", body)
                break
            paths.append(f"{pods}/p{number}")
        self.assertGreater(len(paths), 35)
        # What a user, a kubelet and a controller send.
        for path in paths:
            self.assertEqual(self.server.request("DELETE", path)[0], 200)
        for path in paths:
            found = self.get(path)
            found["status"].update(phase="Succeeded", message="m" * 1000)
            self.assertEqual(self.server.request("PUT", f"{path}/status", found)[0], 200)
            self.assertEqual(self.server.request("DELETE", f"{path}?gracePeriodSeconds=0")[0], 200)
            self.assertEqual(Runaway.update(self, path, lambda it: it["metadata"].pop("finalizers")), 200)
        self.assertEqual(self.get(pods)["items"], [])
        wait_until(lambda: re.search(r"/registry/pods/ +0 .* most updates", self.ctl("quota", "list")), "the figures")


class Migration(ApiServerCase):
    program, flags = ETCD, ()

    def objects(self, version):
        """Every stored object of every listable resource as of `version`, by resource and UID."""
        groups = [f"/apis/{each['preferredVersion']['groupVersion']}" for each in self.get("/apis")["groups"]]
        paths = [
            f"{group}/{resource['name']}"
            for group in ["/api/v1", *groups]
            for resource in self.get(group)["resources"]
            if "watch" in resource["verbs"]
        ]
        return {
            (path, item["metadata"]["uid"]): item
            for path in paths
            for item in self.get(f"{path}?resourceVersion={version}&resourceVersionMatch=Exact")["items"]
        }

    def migrate(self):
        """Replaces the etcd members with Troupe's."""
        sources = self.members
        self.members = founding(3, PROGRAM, self.directory / "troupe", ApiServerCase.flags, authority=self.ca)
        for member in self.members:
            subprocess.run([
                TROUPECTL, "migrate", f"--endpoints={','.join(each.url for each in sources)}",
                *sources[0].tls.ctl_flags(), f"--name={member.name}", f"--data-dir={member.data_dir}",
                f"--initial-advertise-peer-urls={member.peer_url}", f"--initial-cluster={member.initial_cluster}",
            ], check=True, timeout=5 * PATIENCE_SECONDS)
        for source in sources:
            source.signal(signal.SIGTERM)
        self.enterContext(self.members)

    def test_keeps_objects_and_resource_versions_and_resumes_a_watch(self):
        self.create(f"a-{n:02}" for n in range(30))
        event = {"metadata": {"name": "leased"}, "involvedObject": {"namespace": "default"}}
        self.wait_for("POST", "/api/v1/namespaces/default/events", event, (201, 409))
        watch_from = self.get(CONFIG_MAPS)["metadata"]["resourceVersion"]
        self.create(["b"])
        self.assertEqual(self.server.request("DELETE", f"{CONFIG_MAPS}/a-00")[0], 200)
        status, body = self.server.request("PUT", f"{CONFIG_MAPS}/a-01", config_map("a-01", "changed"))
        self.assertEqual(status, 200, body)
        version = json.loads(body)["metadata"]["resourceVersion"]
        before = self.objects(version)
        self.assertGreater(len({path for path, _ in before}), 5)
        watch = self.watch(watch_from)
        missed = [json.loads(watch.readline()) for _ in range(3)]
        self.assertEqual([each["type"] for each in missed], ["ADDED", "DELETED", "MODIFIED"])
        current = self.get(CONFIG_MAPS)["items"]

        self.server.kill()
        self.migrate()
        # A restarted watch cache has no older events, whatever the store is. Without it, Troupe serves the watch.
        self.start_api_server("--watch-cache-sizes=configmaps#0")

        self.assertEqual(self.objects(version), before)
        self.assertEqual(self.get(CONFIG_MAPS)["items"], current)
        watch = self.watch(watch_from)
        self.assertEqual([json.loads(watch.readline()) for _ in missed], missed)
        update = config_map("a-01", "on Troupe", resourceVersion=version)
        self.assertEqual([self.server.request("PUT", f"{CONFIG_MAPS}/a-01", update)[0] for _ in range(2)], [200, 409])
        self.assertEqual(json.loads(watch.readline())["object"]["data"], {"k": "on Troupe"})


class Events(ApiServerCase):
    """The steps of docs/operate/kubernetes-events.md. `members` are etcd's."""

    program, flags = ETCD, ()
    PATH = "/api/v1/namespaces/default/events"

    def restart_api_server(self, *flags):
        self.server.kill()
        self.start_api_server(*flags)

    def record(self, name):
        event = {"metadata": {"name": name}, "involvedObject": {"namespace": "default"}}
        self.wait_for("POST", self.PATH, event, (201, 409))

    def names(self, path):
        return [each["metadata"]["name"] for each in self.get(path)["items"]]

    def test_troupe_holds_only_the_events_and_can_be_lost_and_left(self):
        page = (pathlib.Path(__file__).resolve().parents[2] / "docs/operate/kubernetes-events.md").read_text()
        flag = re.search(r"--etcd-servers-overrides=[^#\s]+#", page)[0]
        self.create(["a"])
        self.record("on-etcd")
        troupe = self.enterContext(
            founding(3, PROGRAM, self.directory / "troupe", ApiServerCase.flags, authority=self.ca))
        self.restart_api_server(flag + ";".join(each.url for each in troupe))
        self.create(["b"])
        self.record("on-troupe")
        troupe.leader().kill()
        self.record("on-troupe-2")
        for path in self.PATH, "/apis/events.k8s.io/v1/namespaces/default/events":
            self.assertEqual(self.names(path), ["on-troupe", "on-troupe-2"])
        with Caller(troupe.leader()) as caller:
            stored = caller.call("KV/Range", key=b"/", range_end=b"0").kvs
        self.assertEqual({each.key.split(b"/")[2] for each in stored}, {b"events"})
        self.assertTrue(all(each.lease for each in stored))

        troupe.kill()
        self.create(["c"])
        probes = re.findall(r"/\w+z\?\S+", page)
        self.assertEqual([self.server.request("GET", each)[0] for each in probes], [200, 200])

        self.restart_api_server()
        self.record("on-etcd-2")
        self.assertEqual(self.names(self.PATH), ["on-etcd", "on-etcd-2"])
        self.assertEqual(self.names(f"{CONFIG_MAPS}?labelSelector=test"), ["a", "b", "c"])


if __name__ == "__main__":
    APISERVER = api_server.find()
    unittest.main()
