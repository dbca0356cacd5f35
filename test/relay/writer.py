"""Random puts, deletes and transactions on a few keys, sent to whichever server accepts them."""

import threading

from cluster import RECONNECT
from etcd_api import Client

PREFIXES = (b"a/", b"b/", b"c/", b"z/")
KEYS_PER_PREFIX = 6
SECONDS_BETWEEN_WRITES = 0.015
TIMEOUT_SECONDS = 2.0


class Writer:
    """Writes from its own thread while it is entered. `revision` is that of the last acknowledged write."""

    def __init__(self, api, servers, random):
        self.revision = 1
        self._api, self._random = api, random
        self._clients = [Client(server.address, RECONNECT) for server in servers]
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self.stop()
        for client in self._clients:
            client.close()

    def stop(self):
        self._stop.set()
        self._thread.join()

    def _run(self):
        client = self._random.choice(self._clients)
        while not self._stop.wait(SECONDS_BETWEEN_WRITES):
            answer = client.call("KV/Txn", self._next().SerializeToString(), TIMEOUT_SECONDS)
            if answer.ok:
                self.revision = self._api.TxnResponse.FromString(answer.payload).header.revision
            else:
                client = self._random.choice(self._clients)

    def _next(self):
        random = self._random
        keys = [b"%s%d" % (prefix, number) for prefix in PREFIXES for number in range(KEYS_PER_PREFIX)]
        if random.random() < 0.05:
            prefix = random.choice(PREFIXES)
            operations = [{"request_delete_range": {"key": prefix + b"0", "range_end": prefix + b"4"}}]
        else:
            operations = [
                {"request_delete_range": {"key": key}} if random.random() < 0.25
                else {"request_put": {"key": key, "value": b"%x" % random.getrandbits(64)}}
                for key in random.sample(keys, random.choice([1, 1, 2, 5]))
            ]
        return self._api.TxnRequest(success=operations)
