"""`troupectl statefulset`, with real members and a mock of the Kubernetes API.

Usage: statefulset_test.py TROUPECTL TROUPE [CLASS ...]
"""

import http.server
import json
import pathlib
import shutil
import socket
import ssl
import subprocess
import sys
import threading
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "troupe"))
from running_cluster import Running, attempt, ctl, until

import pki  # isort: skip
from deadlines import PATIENCE_SECONDS
from server_process import DIE_WITH_PARENT, Cluster, Server, founding, free_port  # isort: skip

NAMESPACE = "/api/v1/namespaces/ns"
STATEFULSET = "/apis/apps/v1/namespaces/ns/statefulsets/db"
RECORD = "/api/v1/namespaces/ns/configmaps/db-bootstrap"
POD = "/api/v1/namespaces/ns/pods/db-"


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def respond(self, status, document):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(document).encode())


class Api(Handler):
    def do_GET(self):
        case = self.server.case
        if self.path == "/readyz":
            return self.respond(200 if case.api_ready else 403, {})
        if self.headers["Authorization"] != f"Bearer {case.token}":
            return self.respond(401, {"message": "Unauthorized"})
        if case.failing:
            return self.respond(500, {"message": "no storage"})
        if case.denials:
            case.denials -= 1
            return self.respond(403, {"message": "no roles yet"})
        case.pod_reads += self.path.startswith(POD)
        found = case.objects.get(self.path)
        return self.respond(200 if found else 404, found or {})

    def do_PATCH(self):
        case = self.server.case
        document = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if not case.writable:
            return self.respond(403, {"message": "read only"})
        case.objects[self.path.partition("?")[0]] = document
        case.history.append((document["data"]["voters"], document["data"]["learners"]))
        return self.respond(200, document)

    def do_DELETE(self):
        case = self.server.case
        options = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if not case.writable:
            return self.respond(403, {"message": "read only"})
        case.history.append(options["preconditions"]["uid"])
        return self.respond(200, case.objects.pop(self.path))


class Readiness(Handler):
    def do_GET(self):
        self.respond(200 if self.path == "/readyz" and self.server.ordinal in self.server.case.ready else 503, {})
        if self.path == "/metrics":
            state = self.server.case.witness_states[self.server.ordinal]
            self.wfile.write(f'\ntroupe_witness_state{{state="{state}"}} 1\n'.encode())


class Case(Running):
    def setUp(self):
        super().setUp()
        self.objects, self.history, self.flags, self.api_ready = {}, [], [], False
        self.token, self.failing, self.writable, self.denials = "first", False, True, 0
        self.pod_reads = 0
        authority = pki.Authority(self.directory / "pki")
        own = authority.issue("api")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(own.certificate, own.key)
        api = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Api)
        api.socket = context.wrap_socket(api.socket, server_side=True)
        self.serve(api)
        self.environment = {"KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": str(api.server_port)}
        shutil.copy(authority.root, self.directory / "ca.crt")
        (self.directory / "namespace").write_text("ns")
        (self.directory / "token").write_text(self.token)

    def serve(self, server):
        server.case = self
        server.handle_error = lambda *_: None  # a command may be killed during a request
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)

    def scale(self, replicas):
        self.objects[STATEFULSET] = {"spec": {"replicas": replicas}}

    def command(self, *arguments):
        """Starts `troupectl statefulset ARGUMENTS`. The process has its output in `log`."""
        log = self.directory / f"output-{len(list(self.directory.glob('output-*')))}"
        with log.open("w") as output:
            process = subprocess.Popen(
                [*DIE_WITH_PARENT, TROUPECTL, "statefulset", *arguments, f"--service-account-dir={self.directory}",
                 "--interval=50ms", *self.flags], env=self.environment, stdout=output, stderr=output)
        process.log = log.read_text
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def assert_waits(self, process, text):
        until(lambda: text in process.log().rstrip().rpartition("\n")[2] or process.poll() is not None, process.log)
        self.assertIsNone(process.poll(), process.log())

    def assert_ends(self, process, text, status=0):
        self.assertEqual(process.wait(PATIENCE_SECONDS), status, process.log())
        self.assertIn(text, process.log())


class Hooks(Case):
    def setUp(self):
        super().setUp()
        self.port, self.ready = free_port(), set(range(5))
        for ordinal in range(5):
            address = f"127.0.0.{ordinal + 1}"
            server = http.server.HTTPServer((address, self.port), Readiness)
            server.ordinal = ordinal
            self.serve(server)
            self.objects[f"{POD}{ordinal}"] = {"metadata": {}, "status": {"podIP": address}}
        self.scale(3)
        self.record("0 1 2")

    def record(self, voters, learners=""):
        self.objects[RECORD] = {"data": {"voters": voters, "learners": learners}}

    def terminate(self, *ordinals, timeout="1h"):
        for ordinal in ordinals:
            self.objects[f"{POD}{ordinal}"]["metadata"] = {"deletionTimestamp": "2030-01-01T00:00:00Z"}
        return [self.command("before-stop", f"db-{ordinal}", f"--metrics-port={self.port}",
                             f"--unready-timeout={timeout}", "--dial-timeout=30s") for ordinal in ordinals]

    def test_a_pod_starts_once_it_is_added(self):
        del self.objects[RECORD]
        self.assert_ends(self.command("before-start", "db-2"), "starting")
        third, fourth = (self.command("before-start", f"db-{ordinal}") for ordinal in (3, 4))
        self.assert_waits(third, "to add this member")
        self.record("0 1 2", "3")
        self.assert_ends(third, "starting")
        self.assert_waits(fourth, "to add this member")
        fourth.terminate()
        self.assert_ends(fourth, "", 5)

    def test_a_member_stays_while_another_is_down_or_the_api_fails(self):
        self.ready.remove(0)
        (hook,) = self.terminate(2)
        self.assert_waits(hook, "1 of 3 voters stay ready")
        self.failing = True
        self.assert_waits(hook, "status 500: no storage")
        self.ready.add(0)
        self.failing = False
        self.assert_ends(hook, "stopping: 2 of 3")

    def test_a_member_stays_while_a_restarted_api_server_loads_its_roles(self):
        self.ready.remove(0)
        (hook,) = self.terminate(2)
        self.assert_waits(hook, "1 of 3 voters stay ready")
        for self.api_ready, self.denials in (False, 10), (True, 3), (True, 3):
            until(lambda: not self.denials or hook.poll() is not None, hook.log)
            self.assert_waits(hook, "1 of 3 voters stay ready")
        self.assertIn("status 403", hook.log())
        self.denials = 5
        self.assert_ends(hook, "stopping: the Kubernetes API answered")

    def test_pods_that_terminate_together_stop_one_at_a_time(self):
        first, second, third = self.terminate(0, 1, 2)
        self.assert_ends(third, "checking again: 2 of 3 voters stay ready\nstopping: 2 of 3")
        self.assert_waits(second, "1 of 3")
        self.objects[f"{POD}2"]["metadata"] = {}
        self.assert_ends(second, "stopping: 2 of 3")
        self.assert_waits(first, "1 of 3")

    def test_surplus_members_are_removed_before_any_pod_stops(self):
        self.record("0 1 2 3 4")
        founder, third, fourth = self.terminate(2, 3, 4)
        self.assert_waits(fourth, "to remove this member")
        self.assert_waits(founder, "2 of 5")
        self.record("0 1 2 3")
        self.assert_ends(fourth, "not a voter")
        self.assert_waits(third, "to remove this member")
        self.assert_waits(founder, "2 of 4")
        self.record("0 1 2")
        self.assert_ends(founder, "stopping: 2 of 3")

    def test_nothing_holds_an_unready_member_or_a_cluster_that_is_stopped(self):
        self.ready, self.flags = {1}, ["--denied-timeout=200ms"]
        self.assert_ends(*self.terminate(2, timeout="100ms"), "this member is not ready")
        deleted = {"metadata": {"deletionTimestamp": "2030-01-01T00:00:00Z"}}
        for stop, text in ((lambda: self.scale(0), "scaled to 0"), (lambda: self.objects.pop(STATEFULSET), "deleted"),
                           (lambda: self.objects[STATEFULSET].update(deleted), "deleted"),
                           (lambda: self.objects.update({NAMESPACE: deleted}), "deleted"),
                           (lambda: setattr(self, "token", "revoked"), "status 401")):
            self.scale(1)
            self.objects[NAMESPACE] = {"metadata": {}}
            (hook,) = self.terminate(1)
            self.assert_waits(hook, "0 of 3")
            stop()
            self.assert_ends(hook, text)

    def test_a_member_of_a_pair_stays_until_its_peer_can_take_the_lock(self):
        self.flags = ["--pair"]
        self.scale(2)
        self.record("0 1")
        self.assert_waits(self.command("before-start", "db-2"), "to add this member")
        for before, after in ((["unavailable", "ready"], ["ready", "unavailable"]),
                              (["ready", "held"], ["held", "held_by_peer"])):
            self.witness_states = before
            first, second = self.terminate(0, 1)
            self.assert_waits(second, "cannot take the witness's lock")
            self.witness_states = after
            self.assert_ends(second, "stopping: 1 of 2")
            self.assert_waits(first, "0 of 2")

    def test_rejects_bad_arguments(self):
        for name in ("db", "3", "-", "db-x", "db/x-1", "db-1 HTTP/1.0"):
            self.assert_ends(self.command("before-stop", name), "the name of a StatefulSet's pod", 128)
        self.assert_ends(self.command("control", "db", "--peer-urls=http://127.0.0.1:1"), "at least 3", 128)
        self.environment = {}
        self.assert_ends(self.command("before-start", "db-3"), "KUBERNETES_SERVICE_HOST is not set", 1)


class Rollout(Case):
    """The members cannot be reached."""

    def set_pod(self, ordinal, revision, state):
        self.objects[f"{POD}{ordinal}"] = {
            "metadata": {"uid": f"{revision}-{ordinal}", "labels": {"controller-revision-hash": revision}},
            "status": {"conditions": [{"type": "Ready", "status": str(state == "ready")}],
                       "containerStatuses": [{"state": {"running" if state == "ready" else state: {}}}]}}

    def control(self):
        self.objects[STATEFULSET] = {"status": {"replicas": 4, "updatedReplicas": 1, "updateRevision": "new"}}
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
        # Each step waits that long for the members, but the mock of the API must also answer within --command-timeout.
        return self.command("control", "db", f"--peer-urls={','.join(f'http://db-{n}:2380' for n in range(5))}",
                            f"--endpoints=127.0.0.1:{silent}", "--dial-timeout=50ms", "--command-timeout=1s",
                            "--unready-timeout=100ms")

    def test_replaces_unready_pods_only_with_a_revision_that_starts(self):
        for ordinal, state in enumerate(("waiting", "running", "ready")):
            self.set_pod(ordinal, "old", state)
        self.set_pod(3, "new", "waiting")
        controller = self.control()
        until(lambda: self.pod_reads > 15, controller.log)
        self.assertEqual(self.history, [])
        self.writable = False
        self.set_pod(3, "new", "running")
        until(lambda: "status 403" in controller.log(), controller.log)
        self.writable = True
        until(lambda: "deleted db-0" in controller.log(), controller.log)
        self.assertEqual(self.history, ["old-1", "old-0"])


class Controlled(Case):
    def setUp(self):
        super().setUp()
        founders = founding(3, self.program, self.directory, ["--auto-rejoin"])
        self.pods = Cluster(founders)
        for name in ("m4", "m5"):
            pod = Server(self.program, self.directory / name, ["--auto-rejoin", "--initial-cluster-state=existing"])
            pod.name, pod.initial_cluster = name, f"{founders[0].initial_cluster},{name}={pod.peer_url}"
            self.pods.append(pod)
        self.addCleanup(self.pods.kill)
        self.founders = self.start(founders)
        self.scale(3)

    def control(self):
        return self.command("control", "db", f"--peer-urls={','.join(each.peer_url for each in self.pods)}",
                            f"--endpoints={','.join(each.address for each in self.founders)}")

    def grow(self, controller, size):
        self.scale(size)
        for ordinal in range(3, size):
            self.assert_ends(self.command("before-start", f"db-{ordinal}"), "starting")
            self.pods[ordinal].start()
        self.assert_waits(controller, f"has {size} members")

    def peer_urls(self):
        listed = json.loads(ctl(TROUPECTL, self.founders, "member", "list", "-w", "json"))["members"]
        return {each["peerURLs"][0] for each in listed}


class Scaling(Controlled):
    def test_follows_the_replica_count_one_learner_at_a_time(self):
        controller = self.control()
        self.assert_waits(controller, "has 3 members")
        self.assertEqual(self.objects[RECORD]["data"], {
            "state": "existing", "voters": "0 1 2", "learners": "", "first-peer-url": self.pods[0].peer_url})
        self.grow(controller, 5)
        self.scale(0)
        self.assert_waits(controller, "scaled to 0")
        self.scale(7)
        self.assert_waits(controller, "has 5 members, the maximum")
        self.scale(1)
        self.assert_waits(controller, "has 3 members")
        self.assertEqual(self.history, [("0 1 2", ""), ("0 1 2", "3"), ("0 1 2 3", ""), ("0 1 2 3", "4"),
                                        ("0 1 2 3 4", ""), ("0 1 2 3", ""), ("0 1 2", "")])
        self.assertEqual(self.peer_urls(), {each.peer_url for each in self.founders})

        self.pods[3].wait_end()
        self.grow(controller, 4)
        self.assertTrue((self.pods[3].data_dir / "set-aside-1").exists())
        controller.terminate()
        self.assertEqual(controller.wait(PATIENCE_SECONDS), 0)


class Pair(Case):
    def test_scales_to_three_members_and_back(self):
        witness = self.enterContext(Server(self.program, self.directory / "witness"))
        flags, self.flags = ["--auto-rejoin", f"--witness={witness.url}/pair"], ["--pair"]
        pair = self.enterContext(founding(2, self.program, self.directory, flags))
        third = Server(self.program, self.directory / "m3", [*flags, "--initial-cluster-state=existing"])
        third.name, third.initial_cluster = "m3", f"{pair[0].initial_cluster},m3={third.peer_url}"

        def wait_for_witness():
            until(lambda: all(each.metric('troupe_witness_state{state="ready"}') for each in pair), pair.log_tail)

        wait_for_witness()
        self.scale(3)
        controller = self.command("control", "db", f"--peer-urls={','.join(each.peer_url for each in [*pair, third])}",
                                  f"--endpoints={','.join(each.address for each in pair)}")
        self.assert_ends(self.command("before-start", "db-2"), "starting")
        self.enterContext(third)
        self.assert_waits(controller, "has 3 members")
        self.scale(1)
        self.assert_waits(controller, "has 2 members")
        self.assertEqual(self.history, [("0 1", ""), ("0 1", "2"), ("0 1 2", ""), ("0 1", "")])
        wait_for_witness()


class Outages(Controlled):
    def test_adds_no_member_before_the_founding_is_recorded(self):
        self.writable = False
        self.scale(5)
        controller = self.control()
        self.assert_waits(controller, "status 403: read only")
        self.assertEqual(len(self.peer_urls()), 3)
        self.token = "rotated"
        (self.directory / "token").write_text(self.token)
        self.writable = True
        self.assert_waits(controller, "waiting to promote db-3")
        self.scale(3)
        self.assert_waits(controller, "has 3 members")

    def test_changes_nothing_beside_a_member_that_is_no_pod(self):
        ctl(TROUPECTL, self.founders, "member", "add", "x", "--learner", f"--peer-urls=http://127.0.0.1:{free_port()}")
        self.scale(5)
        self.assert_waits(self.control(), "other peer URLs")
        self.assertEqual(len(self.peer_urls()), 4)

    def test_removes_no_member_that_the_quorum_needs(self):
        controller = self.control()
        self.grow(controller, 5)
        for ordinal in (0, 1):
            self.pods[ordinal].kill()
        self.scale(3)
        self.assert_waits(controller, "waiting to remove a member")
        self.assertEqual(len(self.peer_urls()), 5)
        self.pods[0].start()
        self.assert_waits(controller, "has 3 members")
        until(lambda: attempt(TROUPECTL, self.founders, "put", "k", "v").returncode == 0, self.pods.log_tail)

    def test_promotes_no_learner_that_has_failed(self):
        controller = self.control()
        self.scale(4)
        self.assert_waits(controller, "waiting to promote db-3")
        controller.kill()
        self.pods[3].start()
        until(lambda: self.pods[3].name in ctl(TROUPECTL, self.founders, "member", "list"), self.pods.log_tail)
        for ordinal in (0, 3):
            self.pods[ordinal].kill()
        self.assert_waits(self.control(), "waiting to promote db-3")
        ctl(TROUPECTL, self.founders, "put", "k", "v")

    def test_two_controllers_lose_no_write(self):
        controller, other = self.control(), self.control()
        load = self.load(self.founders)
        for _ in range(3):
            self.grow(controller, 5)
            self.scale(3)
            for each in (controller, other):
                self.assert_waits(each, "has 3 members")
            for pod in self.pods[3:]:
                pod.wait_end()
        acknowledged = load.stop()
        keys = ctl(TROUPECTL, self.founders, "get", "load/", "--prefix", "--keys-only").split()
        self.assertGreater(acknowledged, 0)
        self.assertEqual(keys[:acknowledged], [f"load/{n:06}" for n in range(acknowledged)])


if __name__ == "__main__":
    TROUPECTL, Running.program = sys.argv.pop(1), sys.argv.pop(1)
    unittest.main()
