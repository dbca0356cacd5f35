"""Records what a cluster wrote and what watch streams sent and received, for check_watches.

A record is a line "KIND NUMBER SIZE" and SIZE bytes of a Protobuf message.

    wrote REVISION      a WatchResponse with all events of that revision; these records come first
    compacted REVISION  a compaction was requested
    sent STREAM         a WatchRequest
    received STREAM     a WatchResponse
    ended STREAM
"""

import itertools
import subprocess
import threading
import zlib

MAX_VALUE_BYTES = 64


def _shorten(events):
    """Replaces large values with their size and checksum, in place, which keeps the journal small."""
    for event in events:
        for kv in (event.kv, event.prev_kv):
            if len(value := kv.value) > MAX_VALUE_BYTES:
                kv.value = b"%d bytes, CRC %x" % (len(value), zlib.crc32(value))


def _record(kind, number, message=None):
    payload = b"" if message is None else message.SerializeToString()
    return b"%s %d %d\n%s" % (kind.encode(), number, len(payload), payload)


class Journal:
    """Thread-safe. Record a request or a compaction before sending it."""

    def __init__(self, api):
        self._api = api
        self._lock = threading.Lock()
        self._history, self._records = [], []
        self._streams = itertools.count(1)
        self.revision = 1  # the history is complete up to here

    def wrote(self, events):
        """Appends whole revisions to the history."""
        _shorten(events)
        for revision, changes in itertools.groupby(events, lambda event: event.kv.mod_revision):
            self._history.append(_record("wrote", revision, self._api.WatchResponse(events=changes)))
            self.revision = revision

    def new_stream(self):
        with self._lock:
            return next(self._streams)

    def compacted(self, revision):
        self._add("compacted", revision)

    def sent(self, stream, request):
        self._add("sent", stream, request)

    def received(self, stream, response):
        _shorten(response.events)
        self._add("received", stream, response)

    def ended(self, stream):
        self._add("ended", stream)

    def _add(self, *record):
        with self._lock:
            self._records.append(_record(*record))

    def validate(self, checker, path):
        """Runs check_watches on the journal. Streams that have not ended must have received everything."""
        with self._lock:
            path.write_bytes(b"".join(self._history + self._records))
        return subprocess.run([checker, path], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              errors="replace", check=False)
