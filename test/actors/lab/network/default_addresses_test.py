"""`--serve NODE` without other flags, in a network namespace of its own.

Usage: default_addresses_test.py PAXOS
"""

import pathlib
import socket
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "faults"))
import namespaces
from lab_process import LabProcess


class DefaultAddresses(unittest.TestCase):
    def test_paxos_decides_with_default_ports_and_directories(self):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        nodes = [self.enterContext(LabProcess([PAXOS, "--serve", f"n{i}"], directory)) for i in (1, 2, 3)]
        self.assertEqual(len({node.decision() for node in nodes}), 1)
        self.assertEqual(sorted(p.name for p in directory.glob("*.lab")), [f"paxos-n{i}.lab" for i in (1, 2, 3)])
        for port in (7401, 7402, 7403):
            socket.create_connection(("127.0.0.1", port)).close()
            with self.assertRaises(ConnectionRefusedError):
                socket.create_connection(("127.0.0.2", port))


if __name__ == "__main__":
    namespaces.enter()
    PAXOS = str(pathlib.Path(sys.argv.pop(1)).resolve())
    unittest.main()
