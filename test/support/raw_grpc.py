"""A minimal gRPC client on a plain socket. Unlike a client library, it reads only when asked to, so the server sees a
stalled client after HTTP/2's initial window of 64 KiB.
"""

import resource
import socket
import struct

from deadlines import PATIENCE_SECONDS

DATA, HEADERS, RST_STREAM, SETTINGS, WINDOW_UPDATE = 0, 1, 3, 4, 8
END_STREAM, END_HEADERS = 1, 4
INTERNAL_ERROR = 2
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"


class StreamEnded(Exception):
    """`code` is that of RST_STREAM; None if the stream or the connection ended in another way."""

    def __init__(self, code=None):
        super().__init__(f"the stream ended, RST_STREAM code {code}")
        self.code = code


def raise_descriptor_limit():
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))


def frame(kind, flags, stream, payload=b""):
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


def headers_frame(stream, method):
    fields = {":method": "POST", ":scheme": "http", ":path": f"/etcdserverpb.{method}", ":authority": "test",
              "content-type": "application/grpc", "te": "trailers"}
    # HPACK literals without indexing.
    block = b"".join(b"\0" + bytes([len(name)]) + name.encode() + bytes([len(value)]) + value.encode()
                     for name, value in fields.items())
    return frame(HEADERS, END_HEADERS, stream, block)


class RawCall:
    """One call of "Service/Method" with one short request message, on a connection of its own."""

    def __init__(self, address, method, request):
        host, port = address.split(":")
        self._socket = socket.create_connection((host, int(port)), PATIENCE_SECONDS)
        self._input = self._socket.makefile("rb")
        self._data = bytearray()
        self._socket.sendall(PREFACE + frame(SETTINGS, 0, 0) + headers_frame(1, method)
                             + frame(DATA, 0, 1, struct.pack(">BI", 0, len(request)) + request))

    def send(self, request):
        """Sends a further short message of a stream."""
        self._socket.sendall(frame(DATA, 0, 1, struct.pack(">BI", 0, len(request)) + request))

    def half_close(self):
        self._socket.sendall(frame(DATA, END_STREAM, 1))

    def read_on(self, size=1 << 30):
        """Opens the flow-control windows for `size` more bytes."""
        increment = struct.pack(">I", size)
        self._socket.sendall(frame(WINDOW_UPDATE, 0, 0, increment) + frame(WINDOW_UPDATE, 0, 1, increment))

    def next(self):
        """The next response message. Raises StreamEnded if there is none."""
        while len(self._data) < 5 or len(self._data) < 5 + int.from_bytes(self._data[1:5], "big"):
            self._read_frame()
        end = 5 + int.from_bytes(self._data[1:5], "big")
        message = bytes(self._data[5:end])
        del self._data[:end]
        return message

    def _read_frame(self):
        header = self._input.read(9)
        if len(header) < 9:
            raise StreamEnded
        payload = self._input.read(int.from_bytes(header[:3], "big"))
        kind, flags = header[3], header[4]
        if kind == DATA:
            self._data += payload
        elif kind == RST_STREAM:
            raise StreamEnded(int.from_bytes(payload, "big"))
        elif kind == HEADERS and flags & END_STREAM:
            raise StreamEnded

    def close(self):
        self._input.close()
        self._socket.close()


class RawWatch(RawCall):
    """A stream with one watch that the server has confirmed. `create` has the fields of WatchCreateRequest."""

    def __init__(self, api, address, **create):
        request = api.WatchRequest(create_request=api.WatchCreateRequest(**create))
        super().__init__(address, "Watch/Watch", request.SerializeToString())
        self._api = api
        self.revisions = []
        if not api.WatchResponse.FromString(self.next()).created:
            raise StreamEnded

    def read_until(self, revision):
        """Returns the revisions of all events received so far."""
        while not self.revisions or self.revisions[-1] < revision:
            response = self._api.WatchResponse.FromString(self.next())
            self.revisions += [event.kv.mod_revision for event in response.events]
        return self.revisions
