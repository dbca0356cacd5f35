"""Calls any RPC as some user, over gRPC or the JSON gateway.

    with Caller(server) as anonymous:
        root = anonymous.enable_auth()
        alice = root.add_user("alice", prefix("READWRITE", b"a/"))
        assert alice.status("KV/Put", key=b"b") == DENIED
        alice.over_gateway().call("KV/Range", key=b"a/1")

A streaming RPC sends one request and returns the first response.
"""

import copy
import http.client
import json
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple, Self

from deadlines import PATIENCE_SECONDS
from etcd_api import SOURCE_ROOT, Client, EtcdApi
from google.protobuf import descriptor_pb2, json_format, symbol_database
from pki import Identity, openssl
from server_process import Server, ServerFailed, wait_until

import grpc  # after etcd_api, which configures it

API = EtcdApi()
TIMEOUT_SECONDS = PATIENCE_SECONDS
CHEAP_HASHES = "--bcrypt-cost=4"

OK = "OK"
NO_USER = "INVALID_ARGUMENT etcdserver: user name is empty"
BAD_TOKEN = "UNAUTHENTICATED etcdserver: invalid auth token"
OLD_TOKEN = "INVALID_ARGUMENT etcdserver: revision of auth store is old"
DENIED = "PERMISSION_DENIED etcdserver: permission denied"
LOGIN_FAILED = "INVALID_ARGUMENT etcdserver: authentication failed, invalid user ID or password"
NO_RESPONSE = "the stream ended without a response"
CODE_NAMES = {code.value[0]: code.name for code in grpc.StatusCode}


def _describe(method: Any) -> descriptor_pb2.MethodDescriptorProto:
    service = descriptor_pb2.ServiceDescriptorProto()
    method.containing_service.CopyToProto(service)
    return service.method[method.index]


def _routes() -> dict[str, str]:
    table = (SOURCE_ROOT / "messages/rpc_table.cpp").read_text()
    rows = re.findall(r'\{\w+,\s*"[\w.]+\.(\w+)",\s*"(\w+)",\s*\w+,\s*\{([^}]*)\}', table)
    return {path: f"{service}/{method}" for service, method, paths in rows for path in re.findall(r'"(.+?)"', paths)}


STREAMING = {name for name, method in API.methods.items() if _describe(method).server_streaming}
# Maps each gateway path below /v3/ to its "Service/Method".
ROUTES = _routes()


def new_request(method: str, **fields: Any) -> Any:
    return symbol_database.Default().GetSymbol(API.methods[method].input_type.full_name)(**fields)


def new_response(method: str) -> Any:
    return symbol_database.Default().GetSymbol(API.methods[method].output_type.full_name)()


def prefix(kind: str, key: bytes) -> dict[str, Any]:
    """A permission of type READ, WRITE or READWRITE on all keys that start with `key`."""
    return {"permType": kind, "key": key, "range_end": key[:-1] + bytes([key[-1] + 1])}


def password_of(user: str) -> str:
    return f"password of {user}"


def jwt_flag(directory: Path) -> str:
    """The server flag for ES256 tokens, with a new key in `directory`."""
    private, public = directory / "jwt.key", directory / "jwt.pub"
    openssl("ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", private)
    openssl("ec", "-in", private, "-pubout", "-out", public)
    return f"--auth-token=jwt,sign-method=ES256,priv-key={private},pub-key={public},ttl=1h"


class Reply(NamedTuple):
    """`status` is OK, or the name of the gRPC code and the error text. `response` is None after an error."""

    status: str
    response: Any = None


class Caller:
    """A connection and a token. The callers derived from it share the connection."""

    def __init__(self, server: Server, token: str | None = None, tls: Identity | None = None,
                 options: Sequence[tuple[str, int]] = ()) -> None:
        self.token = token
        self._address = server.address
        self._tls = tls or server.tls
        self._client = Client(server.address, options, self._tls)
        self._gateway = False
        self._path: str | None = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._client.close()

    def with_token(self, token: str | None) -> Self:
        result = copy.copy(self)
        result.token = token
        return result

    def over_gateway(self, path: str | None = None) -> Self:
        """Posts JSON to `path`, by default to the method's first route."""
        result = copy.copy(self)
        result._gateway, result._path = True, path
        return result

    def send(self, method: str, **fields: Any) -> Reply:
        request = new_request(method, **fields)
        if self._gateway:
            return self._post(method, json_format.MessageToJson(request).encode())
        return self.send_bytes(method, request.SerializeToString())

    def status(self, method: str, **fields: Any) -> str:
        return self.send(method, **fields).status

    def call(self, method: str, **fields: Any) -> Any:
        """Returns the response. Raises ServerFailed after an error."""
        status, response = self.send(method, **fields)
        if status != OK:
            raise ServerFailed(f"{method} at {self._address}: {status}")
        return response

    def send_bytes(self, method: str, payload: bytes) -> Reply:
        """Sends a protobuf message, or JSON to the gateway, that may be malformed."""
        if self._gateway:
            return self._post(method, payload)
        if method in STREAMING:
            return self.finish(method, self.begin(method, payload))
        answer = self._client.call(_grpc_path(method), payload, TIMEOUT_SECONDS, self._metadata())
        if not answer.ok:
            return Reply(f"{answer.code} {answer.text}")
        return Reply(OK, new_response(method).FromString(answer.payload))

    def begin(self, method: str, *payloads: bytes) -> Any:
        """Starts a gRPC call without waiting. Pass the result to `finish`."""
        return self._client.stream(_grpc_path(method), iter(payloads), self._metadata(), TIMEOUT_SECONDS)

    @staticmethod
    def finish(method: str, call: Any) -> Reply:
        try:
            return Reply(OK, new_response(method).FromString(next(call)))
        except grpc.RpcError as error:
            return Reply(f"{error.code().name} {error.details()}")
        except StopIteration:
            return Reply(NO_RESPONSE)
        finally:
            call.cancel()

    def page(self, path: str) -> tuple[int, bytes]:
        """The HTTP status and the body of a GET."""
        connection = self._connect()
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    def login(self, user: str, password: str | None = None) -> Self:
        password = password_of(user) if password is None else password
        return self.with_token(self.with_token(None).call("Auth/Authenticate", name=user, password=password).token)

    def enable_auth(self) -> Self:
        """Adds the user root, enables auth, and returns root."""
        # A server that `Cluster.start` did not start may raise its feature level later than a call waits for it.
        root = {"name": "root", "password": password_of("root")}
        wait_until(lambda: "feature level" not in self.status("Auth/UserAdd", **root), "the feature level for auth")
        self.call("Auth/UserGrantRole", user="root", role="root")
        self.call("Auth/AuthEnable")
        return self.login("root")

    def add_user(self, user: str, *permissions: dict[str, Any]) -> Self:
        """Adds a user and a role of the same name with `permissions`, and returns that user. Auth must be on."""
        self.call("Auth/UserAdd", name=user, password=password_of(user))
        self.call("Auth/RoleAdd", name=user)
        self.call("Auth/UserGrantRole", user=user, role=user)
        # Each change makes older JWTs too old for keys, but not for managing users.
        for permission in permissions:
            self.call("Auth/RoleGrantPermission", name=user, perm=permission)
        return self.login(user)

    def accounts(self) -> dict[str, Any]:
        """All users, roles and permissions as JSON values. Needs root."""
        users = self.call("Auth/UserList").users
        roles = self.call("Auth/RoleList").roles
        status = self.call("Auth/AuthStatus")
        return {
            "enabled": status.enabled,
            "revision": status.authRevision,
            "users": {name: list(self.call("Auth/UserGet", name=name).roles) for name in users},
            "roles": {
                name: [json_format.MessageToDict(each) for each in self.call("Auth/RoleGet", role=name).perm]
                for name in roles
            },
        }

    def _metadata(self) -> list[tuple[str, str]]:
        return [] if self.token is None else [("token", self.token)]

    def _connect(self) -> http.client.HTTPConnection:
        if self._tls:
            return http.client.HTTPSConnection(self._address, timeout=TIMEOUT_SECONDS, context=self._tls.context())
        return http.client.HTTPConnection(self._address, timeout=TIMEOUT_SECONDS)

    def _post(self, method: str, body: bytes) -> Reply:
        path = self._path or "/v3/" + next(path for path, name in ROUTES.items() if name == method)
        connection = self._connect()
        try:
            connection.request("POST", path, body, {} if self.token is None else {"Authorization": self.token})
            response = connection.getresponse()
            text = (response.readline() if method in STREAMING else response.read()).decode()
        finally:
            connection.close()
        if not text and response.status == http.HTTPStatus.OK:
            return Reply(NO_RESPONSE)
        if not text.startswith("{"):
            return Reply(f"HTTP {response.status} {text.strip()}")
        value = json.loads(text)
        if method in STREAMING:
            value = value.get("result") or value.get("error") or value
        if "message" in value:
            return Reply(f"{CODE_NAMES[value['code']]} {value['message']}")
        return Reply(OK, json_format.ParseDict(value, new_response(method)))


def _grpc_path(method: str) -> str:
    descriptor = API.methods[method]
    return f"/{descriptor.containing_service.full_name}/{descriptor.name}"
