"""`troupe-bench fleet` recovers from failures, and reports losses. Usage: fleet_test.py TROUPE_BENCH SERVER"""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from auth_client import CHEAP_HASHES, Caller, password_of
from pki import Authority
from server_process import DIE_WITH_PARENT, Server, founding

BENCH, SERVER = (os.path.abspath(path) for path in sys.argv[1:3])
del sys.argv[1:3]
CLIENTS = 6
WATCHED = {"key": b"bench/fleet/watched/", "range_end": b"bench/fleet/watched0"}


class Fleet(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def run_fleet(self, servers, fault, *flags, status=0):
        """Calls `fault` while the fleet is ready and paused, and returns the report."""
        line = [BENCH, "fleet", "--endpoints", ",".join(each.url for each in servers), f"--clients={CLIENTS}",
                "--history=0.1", "--ttl=600", "--timeout=90", "--handshake", "--output=json", *flags]
        process = self.enterContext(
            subprocess.Popen([*DIE_WITH_PARENT, *line], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        self.assertEqual(process.stdout.readline(), "begin\n")
        fault()
        output, _ = process.communicate()
        self.assertEqual(process.returncode, status, output)
        return json.loads(output.removeprefix("end\n"))

    def test_fails_over_with_mutual_tls(self):
        with founding(3, SERVER, self.directory, authority=Authority(self.directory / "pki")) as members:
            fleet = self.run_fleet(members, lambda: members.leader().kill(), *members[0].tls.ctl_flags())["fleet"]
        self.assertEqual(fleet["lost_connections"], CLIENTS / 3)
        self.assertGreater(fleet["new_terms"], 0)
        self.assertIn("all_current_after_seconds", fleet)

    def test_logs_in_once_per_stream_after_restart(self):
        with founding(1, SERVER, self.directory, [CHEAP_HASHES]) as members, Caller(members[0]) as caller:
            caller.enable_auth()
            user = f"--user=root:{password_of('root')}"
            report = self.run_fleet(members, lambda: (members.kill(), members.start()), user)
        self.assertEqual(report["fleet"]["logins"], 2 * CLIENTS)

    def test_reports_lost_lease_and_compacted_watches(self):
        with Server(SERVER, self.directory) as server, Caller(server) as caller:
            def revoke_and_compact():
                caller.call("Lease/LeaseRevoke", ID=caller.call("Lease/LeaseLeases").leases[0].ID)
                caller.call("KV/Compact", revision=caller.call("KV/Put", key=b"other").header.revision)

            report = self.run_fleet([server], revoke_and_compact, "--disconnect", "--write-rate=0", status=1)
        self.assertEqual(report["leases"], {"expired": 1, "abandoned": 0, "unconfirmed": 0})
        self.assertEqual(sum(report["watch_errors"].values()), CLIENTS)

    def test_reports_lost_event_of_quiet_key(self):
        with Server(SERVER, self.directory) as server:
            def hide_one_write():
                """Rebuilds the store with a second version of one key, before the revision where its watch resumes."""
                with Caller(server) as caller:
                    old = caller.call("KV/Range", **WATCHED, sort_order="ASCEND", sort_target="MOD")
                    leases = caller.call("Lease/LeaseLeases").leases
                server.kill()
                server.data_dir = self.directory / "rebuilt"
                with_two_versions = old.kvs[2].key
                server.start()
                server.wait_ready()
                with Caller(server) as caller:
                    caller.call("KV/Txn", success=[{"request_put": {"key": each.key}} for each in old.kvs])
                    caller.call("KV/Put", key=with_two_versions)
                    while caller.call("KV/Put", key=b"other").header.revision < old.header.revision:
                        pass
                    for each in leases:
                        caller.call("Lease/LeaseGrant", ID=each.ID, TTL=600)

            # With 18 quiet ranges, the first 16 concurrent writes of the history are all quiet.
            flags = ["--write-rate=0", "--quiet-watches=3", "--busy-watches=0"]
            report = self.run_fleet([server], hide_one_write, *flags, status=1)
        del report["events"]["received"]
        self.assertEqual(report["events"], {"lost": 1, "duplicate": 0, "out_of_order": 0, "unexpected": 0})
        self.assertEqual(sum(report["leases"].values()), 0)


if __name__ == "__main__":
    unittest.main()
