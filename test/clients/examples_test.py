"""Builds one program of apps/examples/clients as docs/develop/clients.md says, and runs it against a server.

Usage: examples_test.py SERVER {Go,Java,Python,curl} BUILD_DIRECTORY [unittest arguments]

SERVER is troupe or etcd. The example is copied to BUILD_DIRECTORY, which keeps the build for the next run.
Exit status 77: the installed Go is older than go.mod requires.
"""

import contextlib
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import textwrap
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "test/support"))
from deadlines import LONG_TIMEOUTS
from server_process import DIE_WITH_PARENT, Server, wait_until

PAGE = (ROOT / "docs/develop/clients.md").read_text()
SKIPPED = 77
SHORT_TTL, LONG_TTL = 6, 600
RECONNECTING = ("Go", "Java")


def blocks(heading):
    """Returns the (language, text) of each code block in a section of the page."""
    section = PAGE.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"(?ms)^```(\w+)\n(.*?)^```", section)


def go_version(text):
    return tuple(map(int, re.search(r"(?m)^go ?(\d+)\.(\d+)", text).groups()))


def build():
    """Runs the page's commands but the last, and returns that one without the example's four arguments."""
    shutil.copytree(SOURCE, BUILD, dirs_exist_ok=True, ignore=shutil.ignore_patterns(".venv", "target", "discovery"))
    *commands, run = dict(blocks(LANGUAGE))["sh"].splitlines()
    if LANGUAGE == "Go":
        installed = subprocess.check_output(["go", "env", "GOVERSION"], cwd=BUILD, text=True)
        if go_version(installed) < go_version((SOURCE / "go.mod").read_text()):
            print(f"skipped: {installed.strip()} is older than {SOURCE / 'go.mod'} requires")
            sys.exit(SKIPPED)
        commands += ["go vet", "gofmt -d . | diff /dev/null -"]
    for command in commands:
        subprocess.run(["nice", "sh", "-c", command], cwd=BUILD, stdin=subprocess.DEVNULL, check=True)
    return shlex.split(run)[:-4]


class Instance:
    """A running example, in a process group of its own."""

    def __init__(self, directory, *arguments):
        self.stdout, self.stderr = directory / "stdout", directory / "stderr"
        with self.stdout.open("w") as stdout, self.stderr.open("w") as stderr:
            self.process = subprocess.Popen(
                # A shell that starts the tests in the background makes them ignore SIGINT.
                [*DIE_WITH_PARENT, "env", "--default-signal=INT", *COMMAND, *arguments],
                env=os.environ | {"LC_ALL": "C.UTF-8", "TMPDIR": str(directory)},
                cwd=BUILD,
                stdin=subprocess.DEVNULL,
                stdout=stdout,
                stderr=stderr,
                start_new_session=True,
            )

    def lines(self):
        return self.stdout.read_text(encoding="utf-8").splitlines()

    def report(self):
        return f"status {self.process.poll()}, stdout {self.lines()}, stderr {self.stderr.read_text()!r}"

    def wait_for(self, line):
        wait_until(lambda: line in self.lines(), lambda: f"the line {line!r}; {self.report()}")

    def wait_for_exit(self):
        wait_until(lambda: self.process.poll() is not None, lambda: f"the exit; {self.report()}")
        return self.process.returncode

    def kill_group(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()


class Example(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.server = self.enterContext(Server(SERVER, self.directory))

    def start(self, *arguments):
        instance = Instance(pathlib.Path(tempfile.mkdtemp(dir=self.directory)), *arguments)
        self.addCleanup(instance.kill_group)
        return instance

    def register(self, name, address, ttl):
        instance = self.start(self.server.url, name, address, str(ttl))
        instance.wait_for(f"up {name} {address}")
        return instance

    def etcdctl(self, *arguments):
        command = ["etcdctl", "--endpoints", self.server.url, *LONG_TIMEOUTS, *arguments]
        return subprocess.check_output(command, text=True, env=os.environ | {"ETCDCTL_API": "3"})

    def wait_for_watch(self, instance):
        """Shows that the instance's watch is running."""
        self.etcdctl("put", "services/probe", "here")
        instance.wait_for("up probe here")

    def assert_fails(self, instance, status, message):
        self.assertEqual(instance.wait_for_exit(), status, instance.report())
        self.assertRegex(instance.stderr.read_text(), rf"\A(?:{message}).*\n\Z")

    def test_instances_see_each_other_and_a_killed_one_leaves(self):
        shown = [text.splitlines()[1:] for _, text in blocks("The example")]
        first = self.register("web-1", "10.0.0.1:80", SHORT_TTL)
        second = self.register("web-2", "10.0.0.2:80", SHORT_TTL)
        second.process.kill()
        # The first lease is the older one, so it outlives the second only if it is renewed.
        first.wait_for("down web-2")
        self.assertEqual(self.etcdctl("get", "--prefix", "services/").split(), ["services/web-1", "10.0.0.1:80"])
        self.assertEqual([first.lines(), second.lines()[:3]], shown)
        self.assertIsNone(first.process.poll(), first.report())

    def test_signal_removes_the_registration_at_once(self):
        for number in (signal.SIGINT, signal.SIGTERM):
            with self.subTest(number.name):
                instance = self.register("web", "10.0.0.1:80", LONG_TTL)
                instance.process.send_signal(number)
                status = 128 + number if LANGUAGE == "Java" else 0
                self.assertEqual(instance.wait_for_exit(), status, instance.report())
                self.assertEqual(instance.stderr.read_text(), "")
                self.assertEqual(self.etcdctl("get", "--prefix", "services/"), "")

    def test_prints_any_text_and_only_keys_under_the_prefix(self):
        name, address = 'a "b" \\ $(c) é', "{'x': \"%s\"}"
        self.etcdctl("put", "services0", "outside")
        instance = self.register(name, address, LONG_TTL)
        self.etcdctl("put", "services", "outside")
        self.etcdctl("put", "services/empty", "")
        instance.wait_for("up empty ")
        self.assertEqual(instance.lines(), [f"registered {name}", f"up {name} {address}", "up empty "])

    def test_exits_when_its_lease_is_revoked(self):
        instance = self.register("web", "10.0.0.1:80", SHORT_TTL)
        self.etcdctl("lease", "revoke", self.etcdctl("lease", "list").split()[-1])
        self.assert_fails(instance, 1, "lease lost: revoked")

    def test_exits_when_the_server_stays_down(self):
        instance = self.register("web", "10.0.0.1:80", SHORT_TTL)
        self.server.kill()
        self.assert_fails(instance, 1, "lease lost: |watch failed: ")

    def test_never_keeps_running_without_its_watch_after_a_server_restart(self):
        reconnects = LANGUAGE in RECONNECTING
        instance = self.register("web", "10.0.0.1:80", LONG_TTL if reconnects else SHORT_TTL)
        self.wait_for_watch(instance)
        self.server.kill()
        self.server.start()
        self.server.wait_ready()
        if reconnects:
            self.etcdctl("del", "services/probe")
            instance.wait_for("down probe")
            self.assertEqual(instance.lines()[2:], ["up probe here", "down probe"])
        else:
            self.assert_fails(instance, 1, "lease lost: |watch failed: ")

    def test_reports_an_unreachable_server(self):
        self.server.kill()
        instance = self.start(self.server.url, "web", "10.0.0.1:80", "10")
        self.assert_fails(instance, 1, re.escape(f"cannot register at {self.server.url}: ") + ".")

    def test_rejects_bad_arguments(self):
        for arguments in ([], *([self.server.url, "web", "10.0.0.1:80", ttl] for ttl in ("0", "ten"))):
            with self.subTest(arguments):
                self.assert_fails(self.start(*arguments), 2, "usage: discovery ")


class Page(unittest.TestCase):
    def test_excerpt_is_in_the_source(self):
        path = re.search(rf"`(apps/examples/clients/{SOURCE.name}/[^`]+)`", PAGE)[1]
        source = (ROOT / path).read_text().splitlines(keepends=True)
        (excerpt,) = (text for language, text in blocks(LANGUAGE) if language != "sh")
        count = excerpt.count("\n")
        candidates = (textwrap.dedent("".join(source[start : start + count])) for start in range(len(source)))
        self.assertTrue(excerpt in candidates, f"{path} does not contain:\n{excerpt}")


if __name__ == "__main__":
    if len(sys.argv) < 4 or sys.argv[2] not in ("Go", "Java", "Python", "curl"):
        sys.exit(__doc__)
    SERVER, LANGUAGE, BUILD = os.path.abspath(sys.argv[1]), sys.argv[2], pathlib.Path(sys.argv[3]).resolve()
    SOURCE = ROOT / "apps/examples/clients" / LANGUAGE.lower()
    COMMAND = build()
    unittest.main(argv=[sys.argv[0], *sys.argv[4:]])
