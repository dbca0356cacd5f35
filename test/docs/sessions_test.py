"""Runs the commands that the manual shows and compares their output. Usage: sessions_test.py ROOT TROUPE TROUPECTL

In a `console` block, a line that starts with "$ " is a command, and the lines after it are its stdout and stderr.
- "..." in the output matches any text within a line. Ids, durations and remaining TTLs may differ.
- A command must succeed, unless the next one is `echo $?`.
- If the output ends with "^C", the command is stopped once it has printed that output.
In an `sh` block, ./deploy/run, ./deploy/cluster, `troupe relay` and `troupe --name=default` start the built server.
Free ports replace the documented ones.
"""

import contextlib
import dataclasses
import itertools
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from deadlines import PATIENCE_SECONDS
from relay_process import Relay
from server_process import DIE_WITH_PARENT, ETCD, READY, Server, free_port, wait_until

CLUSTER_PORTS = (2379, 2380, 2389, 2390, 2399, 2400)
VARIABLE_TEXT = re.compile(r"\b[0-9a-f]{12,16}\b|(?<=took = )\S+|(?<=remaining\()\d+")


@dataclasses.dataclass
class Step:
    command: str
    output: list


def console_steps(block):
    steps = []
    lines = iter(block.splitlines())
    for line in lines:
        if not line.startswith("$ "):
            steps[-1].output.append(line)
        elif line.endswith("<<'EOF'"):
            document = itertools.takewhile(lambda text: text != "EOF", lines)
            steps.append(Step("\n".join([line[2:], *document, "EOF"]), []))
        else:
            steps.append(Step(line[2:], []))
    return steps


def matches(shown, actual):
    pattern = re.escape(VARIABLE_TEXT.sub("X", "\n".join(shown))).replace(re.escape("..."), ".*")
    return re.fullmatch(pattern, VARIABLE_TEXT.sub("X", actual.rstrip("\n"))) is not None


def replace_ports(text, ports):
    return re.sub(r"(?<=127\.0\.0\.1:)\d+", lambda found: str(ports.get(int(found[0]), found[0])), text)


def free_cluster_ports():
    """{documented port: free port}, with the spacing that deploy/cluster uses."""
    while True:
        reserved = [free_port() for _ in range(CLUSTER_PORTS[-1] - CLUSTER_PORTS[0] + 1)]
        ports = {port: reserved[0] + port - CLUSTER_PORTS[0] for port in CLUSTER_PORTS}
        if set(ports.values()) <= set(reserved):
            return ports


class Session(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.servers = self.enterContext(contextlib.ExitStack())
        programs = self.directory / "build/release/bin"
        programs.mkdir(parents=True)
        (programs / "troupectl").symlink_to(TROUPECTL)
        self.environment = {"PATH": os.environ["PATH"], "LC_ALL": "C"}
        self.ports = {}
        self.status = 0

    def start_node(self, flags=()):
        server = self.servers.enter_context(Server(TROUPE, self.directory / "node", flags))
        self.ports = {2379: int(server.address.split(":")[1])}
        self.environment["ETCDCTL_ENDPOINTS"] = server.address

    def replace_server(self, program, flags=()):
        """Stops all servers and starts one, for a page whose commands name their endpoint."""
        self.servers.close()
        server = self.servers.enter_context(Server(program, self.directory, flags))
        self.ports = {2379: int(server.address.split(":")[1])}

    def start_relay(self, endpoints, url, flags):
        port = url.rpartition(":")[2]
        relay = Relay(TROUPE, self.directory / port, [replace_ports(endpoints, self.ports)], flags)
        self.ports[int(port)] = int(self.servers.enter_context(relay).address.split(":")[1])

    def start_cluster(self, size, flags):
        self.servers.close()
        self.ports = free_cluster_ports()
        script = subprocess.Popen(
            [*DIE_WITH_PARENT, ROOT / "deploy/cluster", size, *flags],
            cwd=self.directory,
            env={**self.environment, "PORT": str(self.ports[2379]), "PROGRAM": TROUPE},
            stdout=subprocess.DEVNULL,
        )
        self.servers.callback(script.wait, PATIENCE_SECONDS)
        self.servers.callback(script.terminate)

        def ready():
            logs = (self.directory / "cluster.troupe").glob("*.log")
            return sum(bool(READY.search(log.read_bytes())) for log in logs) == int(size)

        wait_until(ready, "the cluster is ready", PATIENCE_SECONDS)

    def run_step(self, step):
        """Runs one command in a new shell that inherits the variables and the exit status of the last one."""
        output_file = self.directory / "output"
        script = (
            f"set -a -o pipefail; (exit {self.status})\n{replace_ports(step.command, self.ports)}\n"
            "set -- $?; env -0 >environment; exit $1"
        )
        with output_file.open("wb") as output:
            shell = subprocess.Popen(
                ["bash", "-c", script],
                cwd=self.directory,
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )

        def printed():
            return replace_ports(output_file.read_text(), {free: port for port, free in self.ports.items()})

        def report():
            return "\n".join([f"$ {step.command}", "--- the page shows:", *step.output, "--- it printed:", printed()])

        try:
            if step.output[-1:] == ["^C"]:
                wait_until(lambda: matches(step.output[:-1], printed()), report, PATIENCE_SECONDS)
                self.status = 0
            else:
                wait_until(lambda: shell.poll() is not None, report, PATIENCE_SECONDS)
                self.assertTrue(matches(step.output, printed()), report())
                self.status = shell.returncode
                variables = (self.directory / "environment").read_text().split("\0")[:-1]
                self.environment = dict(variable.split("=", 1) for variable in variables)
        finally:
            if shell.returncode is None:
                os.killpg(shell.pid, signal.SIGKILL)
                shell.wait()

    def run_page(self, path, until=None):
        """Runs the page, or its part before the text `until`. Returns the number of console commands that ran."""
        count, text = 0, (ROOT / path).read_text()
        for language, block in re.findall(r"(?ms)^```(\w+)\n(.*?)^```", text[: text.index(until) if until else None]):
            if language == "console":
                steps = console_steps(block)
                for step, following in itertools.zip_longest(steps, steps[1:]):
                    self.run_step(step)
                    if following is None or following.command != "echo $?":
                        self.assertEqual(self.status, 0, step.command)
                count += len(steps)
            elif language == "sh":
                for line in block.splitlines():
                    match line.partition("#")[0].split():
                        case ["./deploy/run", *flags]:
                            self.start_node(flags)
                        case ["./deploy/cluster", size, *flags]:
                            self.start_cluster(size, flags)
                        case ["troupe", "relay", "--endpoints", endpoints, "--listen-client-urls", url, *flags]:
                            self.start_relay(endpoints, url, flags)
                        case ["troupe", "--name=default", *flags]:
                            self.replace_server(TROUPE, ["--name=default", "--initial-cluster=", *flags])
                        case ["./test/run"]:
                            pass  # It runs this test.
                        case _:
                            self.run_step(Step(f"{{ {line}\n}} >/dev/null", []))
                            self.assertEqual(self.status, 0, line)
        return count

    def test_readme(self):
        self.assertGreater(self.run_page("README.md"), 2)

    def test_getting_started(self):
        self.assertGreater(self.run_page("docs/start/getting-started.md"), 25)

    def test_concepts(self):
        self.environment["PATH"] = f"{pathlib.Path(TROUPECTL).parent}:{self.environment['PATH']}"
        self.start_node()
        self.assertEqual(self.run_page("docs/start/concepts.md"), 9)

    def test_troupectl(self):
        self.environment["PATH"] = f"{pathlib.Path(TROUPECTL).parent}:{self.environment['PATH']}"
        self.start_node()
        self.assertGreater(self.run_page("docs/operate/troupectl.md"), 10)

    def test_undo(self):
        self.environment["PATH"] = f"{pathlib.Path(TROUPECTL).parent}:{self.environment['PATH']}"
        self.start_node()
        self.assertEqual(self.run_page("docs/operate/undo.md"), 4)

    def test_quotas(self):
        self.environment["PATH"] = f"{pathlib.Path(TROUPECTL).parent}:{self.environment['PATH']}"
        self.start_node()
        self.assertEqual(self.run_page("docs/operate/quotas.md"), 6)

    def test_authors(self):
        self.environment["PATH"] = f"{pathlib.Path(TROUPECTL).parent}:{self.environment['PATH']}"
        self.start_node()
        self.assertEqual(self.run_page("docs/operate/authors.md"), 3)

    def test_security(self):
        self.environment["PATH"] = f"{pathlib.Path(TROUPECTL).parent}:{self.environment['PATH']}"
        self.start_node()
        self.assertGreater(self.run_page("docs/operate/security.md"), 10)

    def test_relays(self):
        self.environment["PATH"] = f"{pathlib.Path(TROUPECTL).parent}:{self.environment['PATH']}"
        self.assertGreater(self.run_page("docs/develop/watchers.md", until="## Subscribe in the same process"), 7)

    def test_migration(self):
        self.environment["PATH"] = f"{pathlib.Path(TROUPECTL).parent}:{self.environment['PATH']}"
        self.replace_server(ETCD)
        for value in ("hello", "bonjour"):
            self.run_step(Step(f"troupectl --endpoints=127.0.0.1:2379 put greeting {value}", ["OK"]))
        self.assertEqual(self.run_page("docs/operate/migration.md"), 3)

    def test_v2(self):
        self.assertEqual(self.run_page("docs/develop/v2.md"), 4)

    def test_json(self):
        self.environment["PATH"] = f"{pathlib.Path(TROUPECTL).parent}:{self.environment['PATH']}"
        self.assertEqual(self.run_page("docs/develop/json.md"), 8)

    def test_only_variable_text_may_differ(self):
        shown = ["lease 286a4d2b21547609 {...} TTL(60s)"]
        self.assertTrue(matches(shown, "lease b8427a9848e55a7 {1,2} TTL(60s)\n"))
        self.assertFalse(matches(shown, "lease b8427a9848e55a7 {1,2} TTL(61s)\n"))
        self.assertFalse(matches(shown, "lease b8427a9848e55a7 {1,2} TTL(60s)\nError\n"))


if __name__ == "__main__":
    ROOT = pathlib.Path(sys.argv.pop(1)).resolve()
    TROUPE, TROUPECTL = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    unittest.main()
