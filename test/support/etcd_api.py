"""The client API for whole-system tests in Python: messages generated from messages/proto, calls
by raw bytes.

Usage:
    api = EtcdApi()                           # runs protoc once, into a temporary directory
    request = api.RangeRequest(key=b"a")      # any message of package etcdserverpb
    client = Client("127.0.0.1:2379")
    answer = client.call("KV/Range", request.SerializeToString())
    if answer.ok: response = api.RangeResponse.FromString(answer.payload)

Needs protoc and the packages that test/python installs. Requests and answers travel
as bytes, so that a test can also send what no client library would.
"""

import importlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
from typing import NamedTuple

from deadlines import PATIENCE_SECONDS

os.environ.setdefault(
    "GRPC_ENABLE_FORK_SUPPORT", "0"
)  # tests start servers while calls are under way
import grpc

SOURCE_ROOT = pathlib.Path(__file__).resolve().parents[2]
MAX_MESSAGE_BYTES = 64 << 20
REFLECTION_VERSIONS = ("v1", "v1alpha")
# Options for a Client of a server that restarts. By default, gRPC waits up to two minutes before it reconnects.
SHORT_BACKOFF = (("grpc.initial_reconnect_backoff_ms", 50), ("grpc.max_reconnect_backoff_ms", 200))
# It also gives up each attempt to connect that soon, which suits a cut link and not a slow one.
RECONNECT = (("grpc.min_reconnect_backoff_ms", 50), *SHORT_BACKOFF)


class EtcdApi:
    """Every message of etcdserverpb as an attribute; `mvccpb`, `v3lockpb` and `v3electionpb` have
    those of these packages. `methods` maps "Service/Method" to the descriptor of every RPC;
    the two versions of reflection are "ServerReflection/VERSION".
    """

    def __init__(self):
        out = tempfile.mkdtemp(prefix="troupe-api-")
        schemas = [
            SOURCE_ROOT / "messages/proto" / f"{name}.proto"
            for name in ("kv", "auth", "rpc", "v3lock", "v3election", "keys", "changes", "relay", "health",
                         "load", "diagnostics", "members")
        ]
        reflection = (SOURCE_ROOT / "messages/proto/reflection.proto").read_text()
        for version in REFLECTION_VERSIONS:  # renamed as the server does it
            schemas.append(pathlib.Path(out, f"reflection_{version}.proto"))
            schemas[-1].write_text(reflection.replace("troupe.reflection", f"grpc.reflection.{version}"))
        subprocess.run(["protoc", f"-I{out}", f"-I{SOURCE_ROOT}", f"--python_out={out}", *schemas], check=True)
        sys.path.insert(0, out)
        importlib.invalidate_caches()
        self._rpc = importlib.import_module("messages.proto.rpc_pb2")
        self.mvccpb = importlib.import_module("messages.proto.kv_pb2")
        self.v3lockpb = importlib.import_module("messages.proto.v3lock_pb2")
        self.v3electionpb = importlib.import_module("messages.proto.v3election_pb2")
        keys = importlib.import_module("messages.proto.keys_pb2")
        changes = importlib.import_module("messages.proto.changes_pb2")
        relay = importlib.import_module("messages.proto.relay_pb2")
        health = importlib.import_module("messages.proto.health_pb2")
        diagnostics = importlib.import_module("messages.proto.diagnostics_pb2")
        members = importlib.import_module("messages.proto.members_pb2")
        self.methods = {
            f"{service.name}/{method.name}": method
            for module in (self._rpc, self.v3lockpb, self.v3electionpb, keys, changes, relay, health, diagnostics,
                           members)
            for service in module.DESCRIPTOR.services_by_name.values()
            for method in service.methods
        }
        for version in REFLECTION_VERSIONS:
            (service,) = importlib.import_module(f"reflection_{version}_pb2").DESCRIPTOR.services_by_name.values()
            self.methods[f"ServerReflection/{version}"] = service.methods[0]
        sys.path.remove(out)
        shutil.rmtree(out)  # now: a server that uses this ends by SIGKILL

    def __getattr__(self, name):
        return getattr(self._rpc, name)


class Answer(NamedTuple):
    """What came back from one call; `payload` is the message's bytes if `code` is "OK", else
    empty.
    """

    code: str
    text: str
    payload: bytes
    metadata: tuple

    @property
    def ok(self):
        return self.code == "OK"


class Client:
    """One HTTP/2 connection of its own to `address` (host:port)."""

    def __init__(self, address, options=(), tls=None):
        """`options`: gRPC's, beside the usual ones. `tls`: a pki.Identity to connect with."""
        options = [
            ("grpc.use_local_subchannel_pool", 1),  # else channels to one address share a connection
            ("grpc.max_receive_message_length", MAX_MESSAGE_BYTES),
            ("grpc.max_send_message_length", MAX_MESSAGE_BYTES),
            ("grpc.enable_retries", 0),
            *options,
        ]
        if tls is None:
            self._channel = grpc.insecure_channel(address, options=options)
        else:
            files = [path and path.read_bytes() for path in (tls.ca, tls.key, tls.certificate)]
            self._channel = grpc.secure_channel(address, grpc.ssl_channel_credentials(*files), options=options)
        self._methods = {}

    def call(self, method, payload, timeout=PATIENCE_SECONDS, metadata=()):
        """Sends `payload` to "Service/Method" of etcdserverpb, or to an absolute "/path", and
        waits.
        """
        path = _path(method)
        stub = self._methods.get(path)
        if stub is None:
            stub = self._methods[path] = self._channel.unary_unary(path)
        try:
            payload, call = stub.with_call(payload, timeout=timeout, metadata=metadata)
            return Answer("OK", "", payload, _metadata(call))
        except grpc.RpcError as error:
            return Answer(error.code().name, error.details(), b"", _metadata(error))

    def begin(self, method, payload, timeout):
        """Like `call`, but returns gRPC's future at once."""
        return self._channel.unary_unary(_path(method)).future(payload, timeout)

    def stream(self, method, requests, metadata=(), timeout=None, patient=False):
        """Opens a stream of "Service/Method" or "/path" that sends what the iterator `requests` yields;
        returns gRPC's call, which yields the answers. `patient`: it waits while there is no server.
        """
        return self._channel.stream_stream(_path(method))(
            requests, metadata=metadata, timeout=timeout, wait_for_ready=patient
        )

    def close(self):
        self._channel.close()


def _path(method):
    return method if method.startswith("/") else f"/etcdserverpb.{method}"


def _metadata(call):
    return tuple(sorted((pair.key, pair.value) for pair in call.trailing_metadata() or ()))
