"""A client for /v2/keys on one connection, and a cluster that serves it."""

import http.client
import json
import urllib.parse
from typing import NamedTuple

from deadlines import PATIENCE_SECONDS
from server_process import founding


class Call(NamedTuple):
    method: str
    path: str
    query: dict
    form: dict

    def target(self):
        return f"/v2/keys{self.path}" + (f"?{urllib.parse.urlencode(self.query)}" if self.query else "")


class Response(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    text: str

    @property
    def index(self):
        return int(self.headers["X-Etcd-Index"])

    def json(self):
        return json.loads(self.text)


class Client:
    def __init__(self, address):
        self.address = address
        self._connection = http.client.HTTPConnection(address, timeout=PATIENCE_SECONDS)

    def close(self):
        self._connection.close()

    def start(self, call):
        """Returns when the response's headers have arrived. `finish` reads the rest."""
        headers = {"Content-Type": "application/x-www-form-urlencoded"} if call.form else {}
        self._connection.request(call.method, call.target(), urllib.parse.urlencode(call.form), headers)
        return self._connection.getresponse()

    @staticmethod
    def finish(started):
        return Response(started.status, started.headers, started.read().decode())

    def call(self, call):
        return self.finish(self.start(call))

    def get(self, path, **query):
        return self.call(Call("GET", path, query, {}))

    def put(self, path, **form):
        return self.call(Call("PUT", path, {}, form))


def cluster(binary, directory, count, arguments=(), environment=None):
    """Returns a new Cluster with --enable-v2, not started yet."""
    members = founding(count, binary, directory, ["--enable-v2", *arguments])
    for member in members:
        member.environment = dict(environment or {})
    return members
