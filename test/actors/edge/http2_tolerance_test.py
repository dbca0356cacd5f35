"""Pings, GOAWAY frames, resets and header fields that etcd accepts. Usage: http2_tolerance_test.py TROUPE"""

import contextlib
import socket
import struct
import unittest

from tls_case import API, TlsCase

from raw_grpc import DATA, END_HEADERS, HEADERS, PREFACE, RST_STREAM, SETTINGS, frame  # isort: skip

PING, GOAWAY = 6, 7
ACK = END_STREAM = PROTOCOL_ERROR = 1
CANCEL = struct.pack(">I", 8)


def header_block(fields):
    return b"".join(bytes([0, len(name), *name.encode(), len(value), *value.encode()])
                    for name, value in fields.items())


class Tolerance(TlsCase):
    def setUp(self):
        super().setUp()
        self.start()
        self.socket = self.connect_tls(protocols=("h2",))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.enterContext(self.socket.makefile("rb"))
        self.socket.sendall(PREFACE + frame(SETTINGS, 0, 0) + frame(SETTINGS, ACK, 0))

    def receive(self, *kinds):
        """Returns the kind and payload of the next frame that is of one of `kinds`, or ends a stream or all."""
        while True:
            header = self.input.read(9)
            self.assertEqual(len(header), 9, "the connection ended")
            payload = self.input.read(int.from_bytes(header[:3], "big"))
            if header[3] in (*kinds, RST_STREAM, GOAWAY):
                return header[3], payload

    def begin_watch(self, stream, changed_fields=None):
        fields = {":method": "POST", ":scheme": "https", ":path": "/etcdserverpb.Watch/Watch", ":authority": "test",
                  "content-type": "application/grpc", **(changed_fields or {})}
        request = API.WatchRequest(create_request={"key": b"k"}).SerializeToString()
        self.socket.sendall(frame(HEADERS, END_HEADERS, stream, header_block(fields))
                            + frame(DATA, 0, stream, struct.pack(">BI", 0, len(request)) + request))

    def watch_response(self):
        kind, payload = self.receive(DATA)
        self.assertEqual(kind, DATA, payload)
        return API.WatchResponse.FromString(payload[5:])

    def ping(self, count):
        for number in range(count):
            payload = struct.pack(">Q", number)
            self.socket.sendall(frame(PING, 0, 0, payload))
            self.assertEqual(self.receive(PING), (PING, payload))

    def test_pings_are_answered_with_and_without_a_call(self):
        self.ping(20)
        self.begin_watch(1)
        self.assertTrue(self.watch_response().created)
        self.ping(20)

    def test_a_watch_outlives_the_goaway_of_a_go_client(self):
        self.begin_watch(1)
        self.assertTrue(self.watch_response().created)
        self.socket.sendall(frame(GOAWAY, 0, 0, struct.pack(">II", 3, 0) + b"client transport shutdown"))
        self.assertTrue(self.put(self.client()))
        self.assertEqual(len(self.watch_response().events), 1)
        self.assertEqual(self.log_lines("closed connection"), [])

    def test_a_reset_of_a_stream_that_was_never_opened_is_ignored_within_the_limit(self):
        self.begin_watch(1)
        self.assertTrue(self.watch_response().created)
        self.socket.sendall(frame(RST_STREAM, 0, 3, CANCEL))
        for byte in frame(RST_STREAM, 0, 5, CANCEL):  # each is a TLS record of its own
            self.socket.sendall(bytes([byte]))
        self.begin_watch(7)
        self.assertTrue(self.watch_response().created)
        with contextlib.suppress(OSError):
            self.socket.sendall(frame(RST_STREAM, 0, 9, CANCEL) * 30_000)
        self.assertIn(b"too many stream resets", self.receive()[1])

    def test_many_calls_may_end_their_streams_after_the_response(self):
        fields = {":method": "POST", ":scheme": "https", ":path": "/no.Such/Method", "content-type": "application/grpc"}
        for stream in range(1, 3000, 2):
            self.socket.sendall(frame(HEADERS, END_HEADERS, stream, header_block(fields)))
            self.assertEqual(self.receive(HEADERS)[0], HEADERS)
            self.assertEqual(self.receive()[0], RST_STREAM)
            self.socket.sendall(frame(DATA, END_STREAM, stream))
        self.ping(1)

    def test_an_empty_authority_is_served_and_a_malformed_field_is_a_protocol_error(self):
        for stream, fields in ((1, {"Upper": "case"}), (3, {":path": ""}), (5, {"connection": "close"})):
            self.begin_watch(stream, fields)
            self.assertEqual(self.receive(DATA), (RST_STREAM, struct.pack(">I", PROTOCOL_ERROR)), fields)
        self.begin_watch(7, {":authority": ""})
        self.assertTrue(self.watch_response().created)


if __name__ == "__main__":
    unittest.main()
