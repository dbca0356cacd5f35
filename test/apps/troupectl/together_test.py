"""What takes two clients, or a server that goes away: waiting for locks and elections beside etcdctl, watches and renewals over a
restart, mirrors, completion. Usage: together_test.py TROUPECTL SERVER"""

import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))

from deadlines import PATIENCE_SECONDS  # noqa: E402
from server_process import Server, wait_until  # noqa: E402

ETCDCTL = "/usr/bin/etcdctl"


class Client:
    """A client that runs beside the test, its output in files."""

    def __init__(self, case, program, *arguments, keep_input_open=False):
        self.out_path = case.home / f"out{len(case.clients)}"
        self.err_path = case.home / f"err{len(case.clients)}"
        case.clients.append(self)
        with open(self.out_path, "wb") as out, open(self.err_path, "wb") as err:
            self.process = subprocess.Popen([program, *arguments], stdout=out, stderr=err, env=case.environment,
                                            stdin=subprocess.PIPE if keep_input_open else subprocess.DEVNULL)

    @property
    def lines(self):
        return self.out_path.read_text().splitlines()

    def wait_lines(self, count):
        wait_until(lambda: len(self.lines) >= count,
                   lambda: f"{count} lines, has {self.lines} {self.err_path.read_text()}")
        return self.lines

    def wait_for_signals(self):
        """Until it handles SIGINT itself."""
        status = pathlib.Path(f"/proc/{self.process.pid}/status")
        blocked = lambda: int(status.read_text().split("SigBlk:")[1].split()[0], 16)
        wait_until(lambda: blocked() & 1 << (signal.SIGINT - 1), "the signal mask")

    def interrupt(self):
        self.process.send_signal(signal.SIGINT)
        return self.process.wait(PATIENCE_SECONDS)

    def end(self):
        if self.process.poll() is None:
            self.process.kill()
        self.process.wait()
        if self.process.stdin:
            self.process.stdin.close()


class Together(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.home = pathlib.Path(directory.name)
        self.server = Server(SERVER, self.home / "server")
        self.addCleanup(self.server.kill)
        self.server.start()
        self.server.wait_ready()
        self.environment = {**{name: value for name, value in os.environ.items() if not name.startswith("ETCDCTL_")},
                            "ETCDCTL_ENDPOINTS": self.server.address}
        self.clients = []
        self.addCleanup(lambda: [client.end() for client in self.clients])

    def run_client(self, *arguments, program=None):
        return subprocess.run([program or TROUPECTL, *arguments], env=self.environment, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, check=True, timeout=PATIENCE_SECONDS).stdout.decode()

    def keys(self, prefix):
        return self.run_client("get", "--prefix", prefix, "--keys-only").split()

    def test_locks_are_handed_on_between_both_clients(self):
        for first, second in ((TROUPECTL, ETCDCTL), (ETCDCTL, TROUPECTL), (TROUPECTL, TROUPECTL)):
            holder = Client(self, first, "lock", "l")
            held = holder.wait_lines(1)[0]
            waiter = Client(self, second, "lock", "l")
            wait_until(lambda: len(self.keys("l/")) == 2, "the second key")
            self.assertEqual(waiter.lines, [])
            self.assertEqual(holder.interrupt(), 0)
            self.assertNotEqual(waiter.wait_lines(1)[0], held)
            self.assertEqual(waiter.interrupt(), 0)
            self.assertEqual(self.keys("l/"), [])

    def test_shared_holders_and_an_exclusive_holder_wait_for_each_other(self):
        for flag in ("--shared", "--permits=2"):
            holders = [Client(self, TROUPECTL, "lock", "l", flag) for _ in range(2)]
            for holder in holders:
                holder.wait_lines(1)
            exclusive = Client(self, ETCDCTL, "lock", "l")
            wait_until(lambda: len(self.keys("l/")) == 3, "the third key")
            late = Client(self, TROUPECTL, "lock", "l", flag)
            wait_until(lambda: len(self.keys("l/")) == 4, "the fourth key")
            for holder in holders:
                self.assertEqual(exclusive.lines, [])
                self.assertEqual(holder.interrupt(), 0)
            exclusive.wait_lines(1)
            self.assertEqual(late.lines, [])
            exclusive.interrupt()
            late.wait_lines(1)
            self.assertEqual(late.interrupt(), 0)

    def test_permits_limit_the_holders(self):
        for _ in range(2):
            Client(self, TROUPECTL, "lock", "l", "--permits", "2").wait_lines(1)
        third = Client(self, TROUPECTL, "lock", "l", "--permits", "2", "echo", "runs")
        wait_until(lambda: len(self.keys("l/")) == 3, "the third key")
        self.assertEqual(third.lines, [])
        self.clients[0].interrupt()
        self.assertEqual(third.wait_lines(1), ["runs"])

    def test_lock_rejects_bad_permits(self):
        for flags in (["--permits=0"], ["--permits=4294967297"], ["--permits=2", "--shared"]):
            self.assertEqual(Client(self, TROUPECTL, "lock", "l", *flags).process.wait(PATIENCE_SECONDS), 128)

    def test_three_get_a_lock_in_the_order_of_their_keys(self):
        waiting = []
        for place in range(3):
            waiting.append(Client(self, TROUPECTL, "lock", "l"))
            wait_until(lambda: len(self.keys("l/")) == place + 1, "its key")
        for place, client in enumerate(waiting):
            client.wait_lines(1)
            self.assertTrue(all(other.lines == [] for other in waiting[place + 1:]))
            client.interrupt()

    def test_whoever_stops_waiting_leaves_no_key(self):
        holder = Client(self, TROUPECTL, "lock", "l")
        key = holder.wait_lines(1)[0]
        waiter = Client(self, TROUPECTL, "lock", "l")
        wait_until(lambda: len(self.keys("l/")) == 2, "the second key")
        self.assertEqual(waiter.interrupt(), 1)
        self.assertEqual(waiter.err_path.read_text(), "Error: context canceled\n")
        self.assertEqual(self.keys("l/"), [key])

    def test_an_interrupted_start_runs_nothing_and_leaves_nothing(self):
        starts = (["lock", "l", "--", "sh", "-c", "echo RUNS"], 5), (["elect", "e", "me"], 5), (["elect", "e", "--listen"], 0)
        for words, code in starts:
            self.server.signal(signal.SIGSTOP)
            client = Client(self, TROUPECTL, "--command-timeout=1h", *words)
            client.wait_for_signals()
            client.process.send_signal(signal.SIGINT)
            time.sleep(0.2)
            self.server.signal(signal.SIGCONT)
            self.assertEqual(client.process.wait(PATIENCE_SECONDS), code, words)
            self.assertEqual((client.lines, self.keys("")), ([], []))
            self.assertEqual(self.run_client("lease", "list"), "found 0 leases\n")

    def test_an_interrupt_is_heard_where_no_server_is(self):
        self.environment["ETCDCTL_ENDPOINTS"] = "127.0.0.1:1"
        for words in (["lock", "l"], ["elect", "e", "me"], ["elect", "e", "--listen"]):
            client = Client(self, TROUPECTL, *words, "--command-timeout=1h")
            client.wait_for_signals()
            client.interrupt()

    def test_a_lock_is_given_up_while_the_server_is_silent(self):
        Client(self, TROUPECTL, "lock", "l").wait_lines(1)
        waiter = Client(self, TROUPECTL, "lock", "l", "--command-timeout=1h")
        wait_until(lambda: len(self.keys("l/")) == 2, "the second key")
        self.server.signal(signal.SIGSTOP)
        self.assertEqual(waiter.interrupt(), 1)
        self.server.signal(signal.SIGCONT)

    def test_a_lock_outlives_its_ttl_while_its_holder_lives(self):
        holder = Client(self, TROUPECTL, "lock", "l", "--ttl=2")
        key = holder.wait_lines(1)[0]
        time.sleep(4)
        self.assertEqual(self.keys("l/"), [key])
        holder.process.kill()
        wait_until(lambda: self.keys("l/") == [], "the end of the lease")

    def test_a_lost_lease_ends_the_lock(self):
        holder = Client(self, TROUPECTL, "lock", "l", "--ttl=2")
        lease = holder.wait_lines(1)[0].split("/")[1]
        self.run_client("lease", "revoke", lease)
        self.assertEqual(holder.process.wait(PATIENCE_SECONDS), 1)
        self.assertEqual(holder.err_path.read_text(), "Error: session expired\n")

    def test_a_deleted_key_ends_a_lock_and_an_election(self):
        for words in (["lock", "l", "--ttl=600"], ["elect", "l", "me"]):
            holder = Client(self, TROUPECTL, *words)
            self.run_client("del", holder.wait_lines(1)[0])
            self.assertEqual(holder.process.wait(PATIENCE_SECONDS), 1)

    def test_a_lost_lock_ends_the_command_and_its_descendants(self):
        def pause(holder, key):
            holder.process.send_signal(signal.SIGSTOP)
            self.assertEqual(self.run_client("lock", "l", "--", "echo", "second"), "second\n")
            holder.process.send_signal(signal.SIGCONT)

        def revoke(holder, key):
            self.run_client("lease", "revoke", key.split("/")[1])

        def delete_after_a_signal(holder, key):
            holder.process.terminate()
            self.run_client("del", key)

        for lose, ttl, start in ((pause, 2, ""), (revoke, 600, "trap '' TERM;"), (delete_after_a_signal, 600, "")):
            script = start + "(setsid sleep 600 & echo $!); sleep 600 & echo $!; echo $ETCD_LOCK_KEY; wait; echo done"
            holder = Client(self, TROUPECTL, "lock", "l", f"--ttl={ttl}", "--", "sh", "-c", script)
            *pids, key = holder.wait_lines(3)
            lose(holder, key)
            self.assertEqual(holder.process.wait(PATIENCE_SECONDS), 1)
            self.assertIn("Error: lost the lock while the command ran", holder.err_path.read_text())
            self.assertEqual(holder.lines, [*pids, key])
            self.assertEqual([pid for pid in pids if os.path.exists(f"/proc/{pid}")], [])

    def test_a_command_that_ends_without_its_lock_fails_except_as_etcdctl(self):
        (self.home / "etcdctl").symlink_to(os.path.abspath(TROUPECTL))
        for program, code in (TROUPECTL, 1), (self.home / "etcdctl", 0):
            holder = Client(self, program, "lock", "l", "--", "sh", "-c", '"$0" del $ETCD_LOCK_KEY', TROUPECTL)
            self.assertEqual(holder.process.wait(PATIENCE_SECONDS), code)

    def test_who_has_lost_its_lease_while_it_waited_holds_nothing(self):
        for words in (["lock", "l", "--ttl=60", "--", "echo", "RUNS"], ["lock", "l", "--ttl=60"], ["elect", "l", "me"]):
            holder = Client(self, TROUPECTL, "lock", "l")
            held = holder.wait_lines(1)[0]
            waiter = Client(self, TROUPECTL, *words)
            wait_until(lambda: len(self.keys("l/")) == 2, "the second key")
            lease = next(key for key in self.keys("l/") if key != held).split("/")[1]
            self.run_client("lease", "revoke", lease)
            holder.interrupt()  # long before the waiter renews its lease
            self.assertEqual(waiter.process.wait(PATIENCE_SECONDS), 1)
            self.assertEqual((waiter.lines, waiter.err_path.read_text()), ([], "Error: mutex: session is expired\n"))

    def test_a_waiter_ends_when_its_key_is_deleted(self):
        held = Client(self, TROUPECTL, "lock", "l").wait_lines(1)[0]
        waiter = Client(self, TROUPECTL, "lock", "l")
        wait_until(lambda: len(self.keys("l/")) == 2, "the second key")
        self.run_client("del", next(key for key in self.keys("l/") if key != held))
        self.assertEqual(waiter.process.wait(PATIENCE_SECONDS), 1)
        self.assertEqual(waiter.err_path.read_text(), "Error: mutex: session is expired\n")

    def test_a_lock_is_given_up_when_its_lease_may_have_expired(self):
        holder = Client(self, TROUPECTL, "lock", "l", "--ttl=3", "--command-timeout=1h")
        holder.wait_lines(1)
        self.server.signal(signal.SIGSTOP)
        self.assertEqual(holder.process.wait(PATIENCE_SECONDS), 1)
        self.assertEqual(holder.err_path.read_text(), "Error: session expired\n")

    def test_elections_are_handed_on_and_followed(self):
        follower = Client(self, TROUPECTL, "elect", "e", "--listen")
        first = Client(self, TROUPECTL, "elect", "e", "one")
        first.wait_lines(2)
        second = Client(self, ETCDCTL, "elect", "e", "two")
        wait_until(lambda: len(self.keys("e/")) == 2, "the second key")
        self.assertEqual(follower.wait_lines(2)[1], "one")
        self.assertEqual(first.interrupt(), 0)
        self.assertEqual(second.wait_lines(2)[1], "two")
        self.assertEqual(follower.wait_lines(4)[3], "two")
        self.assertEqual(follower.interrupt(), 0)

    def test_a_watch_goes_on_after_a_restart_without_gap_or_repetition(self):
        watch = Client(self, TROUPECTL, "watch", "--prefix", "k", "--rev=1")
        for number in range(20):
            self.run_client("put", "k", str(number))
            if number == 10:
                watch.wait_lines(3)
                self.server.kill()
                self.server.start()
                self.server.wait_ready()
        self.assertEqual(watch.wait_lines(60)[2::3], [str(number) for number in range(20)])

    def test_a_watch_with_a_stalled_reader_buffers_little_and_misses_nothing(self):
        def put(value):
            subprocess.run([TROUPECTL, "put", "k"], input=value, env=self.environment, stdout=subprocess.DEVNULL,
                           check=True, timeout=PATIENCE_SECONDS)

        def peak_bytes():
            return int(pathlib.Path(f"/proc/{watch.pid}/status").read_text().split("VmHWM:")[1].split()[0]) << 10

        with subprocess.Popen([TROUPECTL, "watch", "k", "--rev=1"], env=self.environment,
                              stdout=subprocess.PIPE) as watch:
            try:
                put(b"first")
                self.assertEqual(watch.stdout.read(12), b"PUT\nk\nfirst\n")
                before = peak_bytes()
                values = [b"%07d" % number * 150_000 for number in range(64)]
                for value in values:
                    put(value)
                self.assertLess(peak_bytes() - before, sum(map(len, values)) // 2)
                for number, value in enumerate(values):
                    self.assertTrue(watch.stdout.read(len(value) + 7) == b"PUT\nk\n" + value + b"\n", number)
            finally:
                watch.kill()

    def test_a_watch_waits_for_a_server_that_is_not_up_yet(self):
        self.server.kill()
        etcdctl = self.home / "etcdctl"
        etcdctl.symlink_to(TROUPECTL)
        watches = [Client(self, program, "watch", "k", "--command-timeout=100ms", "--dial-timeout=100ms") for program in (TROUPECTL, etcdctl)]
        wait_until(lambda: "Waiting for a connection: " in watches[0].err_path.read_text(), "the notice")
        time.sleep(1)  # ten times their timeouts
        self.assertEqual([watch.process.poll() for watch in watches], [None, None])
        self.assertEqual(watches[1].err_path.read_text(), "")
        self.server.start()
        self.server.wait_ready()
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not all(watch.lines for watch in watches) and time.monotonic() < deadline:
            self.run_client("put", "k", "v")
            time.sleep(0.1)
        for watch in watches:
            self.assertEqual(watch.wait_lines(3)[:3], ["PUT", "k", "v"])

    def test_a_lease_is_renewed_after_a_restart(self):
        lease = self.run_client("lease", "grant", "3").split()[1]
        keeper = Client(self, TROUPECTL, "lease", "keep-alive", lease)
        keeper.wait_lines(1)
        self.server.kill()
        self.server.start()
        self.server.wait_ready()
        keeper.wait_lines(4)
        self.run_client("lease", "revoke", lease)
        self.assertEqual(keeper.process.wait(PATIENCE_SECONDS), 0)
        self.assertEqual(keeper.lines[-1], f"lease {lease} expired or revoked.")

    def test_a_dialogue_watches_and_asks_for_progress(self):
        self.run_client("put", "a", "1")
        dialogue = Client(self, TROUPECTL, "watch", "-i", keep_input_open=True)
        dialogue.process.stdin.write(b"watch a --rev 1\nwatch b --rev 1 -- sh -c 'echo ran $ETCD_WATCH_KEY'\n")
        dialogue.process.stdin.flush()
        self.assertEqual(dialogue.wait_lines(3), ["PUT", "a", "1"])
        self.run_client("put", "b", "2")
        self.assertEqual(dialogue.wait_lines(7)[3:], ["PUT", "b", "2", 'ran "b"'])
        dialogue.process.stdin.write(b"progress\n")
        dialogue.process.stdin.flush()
        self.assertEqual(dialogue.wait_lines(9)[7:], ["progress notify: 3"] * 2)
        dialogue.process.stdin.close()
        self.assertEqual(dialogue.process.wait(PATIENCE_SECONDS), 3)
        self.assertEqual(dialogue.err_path.read_text(), "Error: error reading watch request line: EOF\n")

    def test_a_dialogue_prints_each_notice_once_while_it_reads(self):
        self.run_client("put", "a", "1")
        dialogue = Client(self, TROUPECTL, "watch", "-i", keep_input_open=True)
        dialogue.process.stdin.write(b"watch a --rev 1\n" * 3)
        dialogue.process.stdin.flush()
        dialogue.wait_lines(9)
        for done in range(1, 51):
            dialogue.process.stdin.write(b"progress\n" + b"nonsense\n" * 2000)
            dialogue.process.stdin.flush()
            dialogue.wait_lines(9 + 3 * done)
        dialogue.process.stdin.close()
        dialogue.process.wait(PATIENCE_SECONDS)
        self.assertEqual(dialogue.lines[9:], ["progress notify: 2"] * 150)

    def test_a_mirror_copies_what_is_there_and_what_changes(self):
        with Server(SERVER, self.home / "other") as other:
            get = lambda: self.run_client_at(other, "get", "--prefix", "").split()
            self.run_client("put", "m/1", "a")
            self.run_client("put", "n", "outside")
            mirror = Client(self, TROUPECTL, "make-mirror", other.address, "--prefix", "m/", "--dest-prefix", "copy/")
            wait_until(lambda: get() == ["copy/1", "a"], "the base")
            self.run_client("put", "m/2", "b")
            self.run_client("del", "m/1")
            wait_until(lambda: get() == ["copy/2", "b"], "the changes")
            self.assertIsNone(mirror.process.poll())

    def run_client_at(self, server, *arguments):
        return subprocess.run([TROUPECTL, *arguments], env={**self.environment, "ETCDCTL_ENDPOINTS": server.address},
                              stdout=subprocess.PIPE, check=True, timeout=PATIENCE_SECONDS).stdout.decode()

    def test_the_next_endpoint_is_taken_if_the_first_is_away(self):
        self.environment["ETCDCTL_ENDPOINTS"] = f"127.0.0.1:1,{self.server.address}"
        self.assertEqual(self.run_client("put", "a", "1"), "OK\n")

    def test_why_there_is_no_connection_is_told(self):
        self.environment["ETCDCTL_ENDPOINTS"] = "127.0.0.1:1"
        got = subprocess.run([TROUPECTL, "get", "a", "--command-timeout=300ms", "--dial-timeout=300ms"], env=self.environment,
                             stderr=subprocess.PIPE, timeout=PATIENCE_SECONDS)
        self.assertEqual(got.returncode, 1)
        self.assertRegex(got.stderr.decode(), r"^Error: context deadline exceeded\nNo connection: .*Connection refused")

    def test_bash_completes_commands_flags_and_choices(self):
        script = self.run_client("completion", "bash")
        ask = 'COMP_WORDS=("$@"); COMP_CWORD=$(($#-1)); _troupectl; echo "${COMPREPLY[*]}"'
        for words, expected in ((["le"], "lease"), (["lease", "gr"], "grant"), (["get", "--pre"], "--prefix"), (["get", "-w", "j"], "json"),
                                (["-w", "json", "endpoint", "hea"], "health"), (["get", "--order", ""], "ASCEND DESCEND"),
                                (["get", "--order", "="], "ASCEND DESCEND"), (["get", "--order", "=", "AS"], "ASCEND"), (["--cacert", "="], ""),
                                (["endpoint", "status", "--cl"], "--cluster"), (["endpoint", "hashkv", "--r"], "--rev"),
                                (["completion", ""], "bash zsh fish")):
            got = subprocess.run(["bash", "-c", script + ask, "bash", "troupectl", *words], stdout=subprocess.PIPE, check=True,
                                 timeout=PATIENCE_SECONDS).stdout.decode()
            self.assertEqual(got.strip(), expected, words)


if __name__ == "__main__":
    SERVER = sys.argv.pop(2)
    TROUPECTL = str(pathlib.Path(sys.argv.pop(1)).resolve())
    unittest.main(verbosity=1)
