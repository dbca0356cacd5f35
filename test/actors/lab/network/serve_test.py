"""Nodes of lab experiments as real processes on loopback.

Usage: serve_test.py PAXOS LAB_NETWORK_TEST
"""

import pathlib
import re
import signal
import socket
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "support"))
from lab_process import LabProcess
from server_process import free_port


class Serve(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ports = [free_port() for _ in range(3)]

    def serve(self, program, node, ports, *flags):
        peers = ",".join(f"127.0.0.1:{port}" for port in ports)
        return self.enterContext(LabProcess([*program, "--serve", node, "--peers", peers, *flags], self.directory))

    def paxos(self, node, *flags, ports=None):
        return self.serve([PAXOS], node, ports or self.ports, *flags)

    def probe(self, node, *flags):
        return self.serve([PROBE, "probe"], node, self.ports[:2], *flags)

    def assert_fails(self, node, text):
        self.assertGreater(node.end(), 0)
        self.assertIn(text, node.output())

    def test_paxos_decides_one_value_and_keeps_it_through_kills(self):
        nodes = [self.paxos(name) for name in ("n3", "n1", "n2")]
        (value,) = {node.decision() for node in nodes}
        self.assertIn(value, ("apple", "banana", "cherry"))

        nodes[0].end(signal.SIGKILL)
        nodes[0] = self.paxos("n3")
        self.assertEqual(nodes[0].decision(), value)

        # Without the node that proposed the value, only the disks can bring it back.
        for node in nodes:
            node.end(signal.SIGKILL)
        others = [str(i) for i, own in enumerate(("apple", "banana", "cherry"), 1) if own != value]
        nodes = [self.paxos(node_id) for node_id in others]
        self.assertEqual({node.decision() for node in nodes}, {value})
        self.assertEqual([nodes[0].end(signal.SIGINT), nodes[1].end(signal.SIGTERM)], [0, 0])

    def test_silent_peer_does_not_keep_the_others_from_deciding(self):
        self.enterContext(socket.create_server(("127.0.0.1", self.ports[0])))
        nodes = [self.paxos("n2"), self.paxos("n3")]
        self.assertEqual(nodes[0].decision(), nodes[1].decision())
        nodes[0].expect(r"n1 at \S+ does not answer as a lab node")
        self.assertEqual(nodes[0].end(signal.SIGTERM), 0)

    def test_requests_resume_after_the_peer_restarts(self):
        client, server = self.probe("client", "--ask"), self.probe("server")
        server.expect(r"server state +starts=1\n")
        client.expect(r"(?s)client invoke +#(\d+) 21\n.*client return +#\1 21 -> 42\n")
        server.end(signal.SIGKILL)
        client.expect(r"(?s)is disconnected.*21 canceled\n")
        self.probe("server").expect(r"server state +starts=2\n")
        client.expect(r"(?s)is disconnected.*is connected.*21 -> 42\n")
        self.assertEqual(client.end(signal.SIGTERM), 0)

    def test_peer_that_starts_late_gets_the_newest_messages_in_order(self):
        self.probe("client").expect("note +two")
        server = self.probe("server")
        server.expect("text 2000\n")
        self.assertEqual(re.findall(r"text (\d+)", server.output()), [str(i) for i in range(2000 - 1023, 2001)])

    def test_control_characters_are_escaped(self):
        self.probe("client").expect(re.escape(r"two\x0alines \x1b[31m"))

    def test_exception_ends_the_process(self):
        self.assert_fails(self.probe("client", "--throw"), r"client failed: unhandled exception: broken\x0aon purpose")

    def test_corrupt_value_ends_the_process(self):
        (self.directory / "paxos-n1.lab").mkdir()
        (self.directory / "paxos-n1.lab" / "acceptor.value").write_text("not a value")
        self.assert_fails(self.paxos("n1"), "acceptor.value is damaged")

    def test_peer_of_another_experiment_is_reported(self):
        server, n2 = self.probe("server"), self.paxos("n2")
        n2.expect(r"error +n1 at \S+ is server of probe \(server, client\).*, but should be n1 of paxos")
        server.expect(r"error +client at \S+ is n2 of paxos")
        self.assertEqual([server.end(signal.SIGTERM), n2.end(signal.SIGTERM)], [0, 0])

    def test_every_value_arrives_unchanged(self):
        server, _ = (self.serve([PROBE, "echo"], node, self.ports[:2]) for node in ("server", "client"))
        server.expect("intact 100\n")

    def test_peer_with_other_messages_is_refused(self):
        self.serve([PROBE, "echo"], "server", self.ports[:2])
        self.probe("client").expect(r"error +server at \S+ is server of probe .* run the same build")

    def test_address_beyond_loopback_needs_permission(self):
        command = [PAXOS, "--serve", "n1", "--peers",
                   f"0.0.0.0:{self.ports[0]},127.0.0.1:{self.ports[1]},127.0.0.1:{self.ports[2]}"]
        self.assert_fails(self.enterContext(LabProcess(command, self.directory)), "--allow-unauthenticated")
        self.enterContext(LabProcess([*command, "--allow-unauthenticated"], self.directory)).expect("listening")

    def test_peers_in_the_wrong_order_are_reported(self):
        self.paxos("n2")
        n1 = self.paxos("n1", ports=[self.ports[0], self.ports[2], self.ports[1]])
        n1.expect(r"error +n3 at \S+ is n2 of paxos .* check --peers")

    def test_port_and_data_directory_belong_to_one_node(self):
        first = self.paxos("n1", "--data-dir", "some/data")
        first.expect("listening")
        self.assert_fails(self.paxos("n1"), f"127.0.0.1:{self.ports[0]}: Address already in use")
        self.assert_fails(self.paxos("n2", "--data-dir", "some/data"), "locked by another process")
        self.assertEqual(first.end(signal.SIGTERM), 0)
        self.assert_fails(self.paxos("n2", "--data-dir", "some/data"), "belongs to n1 of paxos")

    def test_bad_node_and_wrong_number_of_peers_are_rejected(self):
        self.assert_fails(self.paxos("4"), "expected one of n1, n2, n3")
        self.assert_fails(self.paxos("n1", ports=self.ports[:2]), "each of the 3 nodes")


if __name__ == "__main__":
    PAXOS, PROBE = (str(pathlib.Path(sys.argv.pop(1)).resolve()) for _ in range(2))
    unittest.main()
