"""The judges fail against a recording if the server or their own calls differ. Usage: recording_test.py TROUPE"""

import contextlib
import io
import pathlib
import subprocess
import sys
import time
import unittest
from unittest import mock

import service_judge
from recording import Player


class Replay(unittest.TestCase):
    def assert_fails(self, status, text, judge, flag, *arguments):
        command = [sys.executable, "-B", pathlib.Path(__file__).with_name(judge), "--recorded", "--left=/bin/false"]
        done = subprocess.run([*command, f"--right={TROUPE} {flag}", "--seed=3", "--seeds=1", *arguments],
                              capture_output=True, text=True, check=False)
        self.assertIn(text, done.stdout, done.stderr)
        self.assertEqual(done.returncode, status)

    def test_finds_a_server_with_another_limit(self):
        self.assert_fails(1, "too many operations", "judge.py", "--max-txn-ops=1")
        self.assert_fails(1, "too many operations", "auth_judge.py", "--max-txn-ops=1")

    def test_finds_messages_that_the_recorded_streams_lack(self):
        replay = Player.call

        # A watch gets a notification only after an idle interval, and an unpaced replay may end it sooner.
        def paced(*arguments):
            time.sleep(0.02)
            return replay(*arguments)

        server = f"--right={TROUPE} --watch-progress-notify-interval=100ms"
        command = ["judge", "--recorded", "--left=/bin/false", server, "--seed=4", "--seeds=1", "--calls=150"]
        output = io.StringIO()
        with mock.patch.object(Player, "call", paced), mock.patch("sys.argv", command):
            with contextlib.redirect_stdout(output):
                status = service_judge.main()
        self.assertIn("answers: progress", output.getvalue())
        self.assertEqual(status, 1)

    def test_refuses_calls_that_were_not_recorded(self):
        self.assert_fails(2, "request 11 is not in the recording", "judge.py", "", "--steps=10")
        self.assert_fails(2, "seed 999 is not in", "judge.py", "", "--seed=999")


if __name__ == "__main__":
    TROUPE = sys.argv.pop(1)
    unittest.main()
