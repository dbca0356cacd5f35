"""Runs the client conformance suite on one back end: embedded members, or server processes (Troupe or etcd)."""

import argparse
import contextlib
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "support"))

import pki  # noqa: E402
from auth_client import CHEAP_HASHES, Caller, password_of  # noqa: E402
from relay_process import Relay  # noqa: E402
from server_process import Cluster, founding  # noqa: E402


def start_servers(options, directory, stack):
    """Returns the processes, and the environment that describes them to the suite."""
    authority = pki.Authority(directory / "pki") if options.secure else None
    flags = ["--heartbeat-interval=50", "--election-timeout=500", CHEAP_HASHES]
    servers = founding(options.members, options.server, directory, flags, authority=authority)
    stack.enter_context(servers)
    environment = {"ENDPOINTS": ",".join(server.url for server in servers)}
    if options.secure:
        with Caller(servers[0]) as caller:
            caller.enable_auth()
        tls = servers[0].tls
        environment |= {"PASSWORD": password_of("root"), "CA": tls.ca, "CERT": tls.certificate, "KEY": tls.key}
    if options.relay:
        relay = stack.enter_context(Relay(options.relay, directory / "relay", servers))
        servers.append(relay)
        environment |= {"ENDPOINTS": relay.url, "RELAY": "1"}
    return servers, environment


def carry_out(action, servers, server):
    """See control_server in conformance.hpp. The action "r" kills and restarts all processes."""
    if action == "r":
        for each in servers:
            each.kill()
        Cluster(servers).start()
    elif action == "k":
        server.kill()
        server.start()
        server.wait_ready()
    else:
        server.signal(signal.SIGSTOP if action == "p" else signal.SIGCONT)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("suite")
    parser.add_argument("--members", type=int, default=3)
    parser.add_argument("--server", help="run the members as processes of this program")
    parser.add_argument("--secure", action="store_true", help="use mutual TLS and authentication")
    parser.add_argument("--relay", help="connect through a relay of this program")
    options, suite_flags = parser.parse_known_args()
    with contextlib.ExitStack() as stack:
        directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        servers, settings = start_servers(options, directory, stack) if options.server else ([], {})
        control, suite_end = (stack.enter_context(end) for end in socket.socketpair())
        unused = stack.enter_context(socket.socket())
        unused.bind(("127.0.0.1", 0))
        settings |= {"MEMBERS": options.members, "CONTROL_FD": suite_end.fileno()}
        settings["UNUSED_PEER_URL"] = f"{'https' if options.secure else 'http'}://127.0.0.1:{unused.getsockname()[1]}"
        environment = os.environ | {f"CONFORMANCE_{name}": str(value) for name, value in settings.items()}
        suite = subprocess.Popen([options.suite, *suite_flags], env=environment, pass_fds=[suite_end.fileno()])
        stack.callback(suite.kill)
        suite_end.close()
        while command := control.recv(2, socket.MSG_WAITALL):
            carry_out(chr(command[0]), servers, servers[command[1]])
            control.sendall(b"k")
        return suite.wait()


if __name__ == "__main__":
    sys.exit(main())
