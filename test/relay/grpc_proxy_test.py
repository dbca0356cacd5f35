"""What setups written for etcd's gRPC proxy rely on."""

import signal
import subprocess
import unittest

from relay_case import TROUPE, RelayCase

# isort: split
from auth_client import API, CHEAP_HASHES, OK, password_of
from deadlines import LONG_TIMEOUTS, PATIENCE_SECONDS
from relay_process import GrpcProxy
from server_process import founding, free_port, wait_until


def await_log(proxy, text, count=1):
    wait_until(lambda: proxy.log_path.read_text().count(text) >= count, proxy.log_tail)


class Proxy(RelayCase):
    def proxy(self, member, *flags):
        return self.enterContext(GrpcProxy(TROUPE, self.directory / "proxy", [member], flags))

    def test_has_the_pages_and_log_lines_of_the_proxy(self):
        member = self.member()
        proxy = self.proxy(member)
        caller = self.connect(proxy)
        self.assertEqual(caller.page("/proxy/health"), (200, b'{"health":"true","reason":""}'))
        self.assertIn(b"troupe_relay_upstream_connected 1", caller.page("/proxy/metrics")[1])
        self.assertEqual(caller.page("/debug/vars")[0], 404)
        await_log(proxy, "started gRPC proxy")
        member.kill()
        wait_until(lambda: caller.page("/proxy/health")[0] == 503, proxy.log_tail)

    def test_a_watch_names_the_missing_user(self):
        member = self.member(CHEAP_HASHES)
        self.connect(member).enable_auth()
        relay = self.relay("relay", [member])
        relay.start()
        relay.wait_listening()
        caller = self.connect(relay)
        wait_until(lambda: b"user name is empty" in caller.page("/health")[1], relay.log_tail)
        done = subprocess.run(["etcdctl", "--endpoints", relay.url, *LONG_TIMEOUTS, "watch", "a",
                               f"--user=root:{password_of('root')}"],
                              capture_output=True, text=True, timeout=2 * PATIENCE_SECONDS, check=False)
        self.assertIn("start the relay with the --user", done.stderr)

    def test_auto_sync_follows_members_to_new_addresses(self):
        first, *others = self.enterContext(founding(3, TROUPE, self.directory))
        proxy = self.proxy(first, "--endpoints-auto-sync-interval=50ms")
        caller = self.connect(proxy)
        watch = caller.begin("Watch/Watch", API.WatchRequest(create_request={"key": b"k"}).SerializeToString())
        self.addCleanup(watch.cancel)
        next(watch)
        for member in others:
            await_log(proxy, member.address)
            member.signal(signal.SIGTERM)
            member.wait_end()
            member.address = f"127.0.0.1:{free_port()}"
            member.start()
            await_log(proxy, member.address)
        await_log(proxy, "removed a relay endpoint", 2)
        first.kill()
        wait_until(lambda: caller.status("KV/Put", key=b"k") == OK, proxy.log_tail)
        self.assertTrue(API.WatchResponse.FromString(next(watch)).events)


if __name__ == "__main__":
    unittest.main()
