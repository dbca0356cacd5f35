"""A DNS server with A and SRV records, for a test in namespaces of its own (test/faults/namespaces.py)."""

import pathlib
import socket
import socketserver
import struct
import subprocess
import threading

PORT = 53
A, SRV = 1, 33
NO_ERROR, SERVER_FAILURE, NO_SUCH_NAME = 0, 2, 3
RESPONSE, TRUNCATED = 0x8580, 0x0200
MAX_DATAGRAM_BYTES = 512
QUESTION_NAME = b"\xc0\x0c"  # a compression pointer


def encode_name(name: str) -> bytes:
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".") if label) + b"\0"


class DnsServer:
    """Serves UDP and TCP on port 53, and makes itself the only source of host names besides localhost."""

    def __init__(self, address: str = "127.0.0.1") -> None:
        self.records: list[tuple[str, int, bytes]] = []
        self.queries: list[tuple[str, int]] = []
        self.failing = False
        answer = self._answer

        class Datagram(socketserver.BaseRequestHandler):
            def handle(self) -> None:
                query, connection = self.request
                connection.sendto(answer(query, MAX_DATAGRAM_BYTES), self.client_address)

        class Stream(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                while size := self.rfile.read(2):
                    response = answer(self.rfile.read(int.from_bytes(size, "big")), 0xFFFF)
                    self.wfile.write(struct.pack("!H", len(response)) + response)

        where = (address, PORT)
        for server in socketserver.UDPServer(where, Datagram), socketserver.TCPServer(where, Stream):
            threading.Thread(target=server.serve_forever, daemon=True).start()
        files = {"resolv.conf": f"nameserver {address}\nsearch .\n", "hosts": "127.0.0.1 localhost\n",
                 "nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n"}
        for name, text in files.items():
            own, system = pathlib.Path("/run", name), pathlib.Path("/etc", name).resolve()
            if system.is_relative_to("/run"):  # systemd-resolved's file, which the namespace's empty /run hides
                system.parent.mkdir(parents=True, exist_ok=True)
                system.write_text(text)
            else:
                own.write_text(text)
                subprocess.run(["mount", "--bind", own, system], check=True)

    def reset(self) -> None:
        self.records, self.queries, self.failing = [], [], False

    def add_host(self, name: str, address: str) -> None:
        self.records.append((name, A, socket.inet_aton(address)))

    def move_host(self, name: str, address: str) -> None:
        """Makes `address` the only record of `name`."""
        self.records = [*(each for each in self.records if each[0] != name), (name, A, socket.inet_aton(address))]

    def add_service(self, name: str, target: str, port: int, priority: int = 0) -> None:
        self.records.append((name, SRV, struct.pack("!HHH", priority, 0, port) + encode_name(target)))

    def _answer(self, query: bytes, max_bytes: int) -> bytes:
        labels, end = [], 12
        while length := query[end]:
            labels.append(query[end + 1:end + 1 + length].decode().lower())
            end += 1 + length
        name, kind = ".".join(labels), int.from_bytes(query[end + 1:end + 3], "big")
        question = query[12:end + 5]
        self.queries.append((name, kind))
        known = [record for record in self.records if record[0] == name]
        found = [QUESTION_NAME + struct.pack("!HHIH", kind, 1, 0, len(data)) + data
                 for _, of_kind, data in known if of_kind == kind]
        # Like a real server, it changes the order from one query to the next.
        turn = self.queries.count((name, kind)) % max(len(found), 1)
        found = found[turn:] + found[:turn]
        flags = RESPONSE | (NO_ERROR if known else NO_SUCH_NAME)
        if self.failing:
            flags, found = RESPONSE | SERVER_FAILURE, []
        if 12 + len(question) + sum(map(len, found)) > max_bytes:
            flags, found = flags | TRUNCATED, []
        return query[:2] + struct.pack("!HHHHH", flags, 1, len(found), 0, 0) + question + b"".join(found)
