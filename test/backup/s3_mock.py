"""S3 buckets and credentials servers in memory, on loopback. They follow their providers' published behaviour."""

import base64
import contextlib
import datetime
import hashlib
import hmac
import http.server
import itertools
import json
import re
import threading
import urllib.parse
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from email.message import Message
from typing import Any
from xml.sax.saxutils import escape

from backup_case import ENVIRONMENT

from minio_server import ACCESS_KEY, SECRET_KEY, s3_environment

Response = tuple[int, dict[str, Any], bytes]


@dataclass
class Request:
    command: str
    path: str
    headers: Message
    body: bytes

    @property
    def query(self) -> dict[str, str]:
        return dict(urllib.parse.parse_qsl(self.path.partition("?")[2], keep_blank_values=True))


@contextlib.contextmanager
def serve(respond: Callable[[Request], Response | None]) -> Iterator[str]:
    """Points ENVIRONMENT at a server, and yields its address. `respond` returns None to disconnect."""

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def do_GET(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            self.close_connection = True
            if response := respond(Request(self.command, self.path, self.headers, body)):
                status, headers, body = response
                self.send_response_only(status)
                for name, value in (headers | {"Content-Length": len(body), "Connection": "close"}).items():
                    self.send_header(name, value)
                with contextlib.suppress(ConnectionError):
                    self.end_headers()
                    self.wfile.write(body)

        do_PUT = do_POST = do_DELETE = do_GET

    class Server(http.server.ThreadingHTTPServer):
        request_queue_size = 128

    with Server(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        address = f"127.0.0.1:{server.server_port}"
        ENVIRONMENT.update(s3_environment(address))
        try:
            yield address
        finally:
            server.shutdown()


def xml(tag: str, children: str = "", **fields: object) -> str:
    return f"<{tag}>{''.join(f'<{k}>{escape(str(v))}</{k}>' for k, v in fields.items())}{children}</{tag}>"


def s3_error(status: int, code: str, message: object = "") -> Response:
    return status, {}, xml("Error", Code=code, Message=message).encode()


def _signature(request: Request, scope: str, names: str, secret: str) -> str:
    query = urllib.parse.urlencode(sorted(request.query.items()), quote_via=urllib.parse.quote)
    lines = "".join(f"{name}:{request.headers[name]}\n" for name in sorted(names.split(";")))
    canonical = "\n".join([request.command, request.path.partition("?")[0], query, lines, names,
                           hashlib.sha256(request.body).hexdigest()])
    algorithm, date = ("GOOG4", "x-goog-date") if scope.endswith("/storage/goog4_request") else ("AWS4", "x-amz-date")
    text = "\n".join([f"{algorithm}-HMAC-SHA256", request.headers[date], scope,
                      hashlib.sha256(canonical.encode()).hexdigest()])
    key = f"{algorithm}{secret}".encode()
    for step in (*scope.split("/"), text):
        key = hmac.digest(key, step.encode(), "sha256")
    return key.hex()


@dataclass
class Version:
    id: str
    body: bytes | None  # None: a delete marker
    writer: str = ""


class Bucket:
    """The bucket "backups", without multipart uploads. Call it with a request. POST is AssumeRoleWithWebIdentity."""

    def __init__(self) -> None:
        self.versioned = False
        self.locked = False  # Object Lock with a default retention
        self.required_headers: dict[str, str] = {}  # a bucket policy for PUT
        self.objects: dict[str, list[Version]] = {}  # oldest first
        self.credentials = {ACCESS_KEY: (SECRET_KEY, "")}  # secret key and session token by access key
        self.identity_token = ""
        self.session_seconds = 3600
        self.sessions: list[dict[str, str]] = []
        self.lock = threading.RLock()
        self._ids = itertools.count()

    def __call__(self, request: Request) -> Response:
        with self.lock:
            if request.path == "/v1/credentials":
                return self._pod_identity(request.headers["Authorization"])
            if request.command == "POST" and not request.query:
                return self._assume_role(dict(urllib.parse.parse_qsl(request.body.decode())))
            if refusal := self._authenticate(request):
                return refusal
            path = request.path.partition("?")[0]
            key = path[1:] if request.headers["Host"].startswith("backups.") else path.removeprefix("/backups/")
            if not key:
                return self._list(request.query)
            return getattr(self, f"_{request.command.lower()}")(key, request)

    def _assume_role(self, form: dict[str, str]) -> Response:
        if form["WebIdentityToken"] != self.identity_token:
            return s3_error(400, "InvalidIdentityToken", f"cannot verify {form['WebIdentityToken']}")
        return 200, {}, xml("AssumeRoleWithWebIdentityResponse",
                            xml("Credentials", **self._new_session(form, "SessionToken"))).encode()

    def _pod_identity(self, token: str) -> Response:
        if token != self.identity_token:
            return 400, {}, b"Service account token cannot be parsed"
        return 200, {}, json.dumps(self._new_session({}, "Token")).encode()

    def _new_session(self, form: dict[str, str], token_field: str) -> dict[str, str]:
        self.sessions.append(form)
        access, secret, token = (f"{name}-{len(self.sessions)}" for name in ("temporary", "secret", "session"))
        self.credentials[access] = secret, token
        expiry = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=self.session_seconds)
        return {"AccessKeyId": access, "SecretAccessKey": secret, token_field: token,
                "Expiration": f"{expiry:%Y-%m-%dT%H:%M:%SZ}"}

    def _authenticate(self, request: Request) -> Response | None:
        access, scope, names, signature = re.findall(r"Credential=(.*?)/(.*), SignedHeaders=(.*), Signature=(.*)",
                                                     request.headers["Authorization"])[0]
        secret, token = self.credentials.get(access, ("", ""))
        if not secret or request.headers.get("x-amz-security-token", "") != token:
            return s3_error(400, "ExpiredToken", "The provided token has expired.")
        if signature != _signature(request, scope, names, secret):
            return s3_error(403, "SignatureDoesNotMatch")
        return None

    def _current(self, key: str) -> bytes | None:
        return self.objects[key][-1].body if self.objects.get(key) else None

    def _headers(self, version: Version) -> dict[str, str]:
        return {"x-amz-meta-writer": version.writer} | ({"x-amz-version-id": version.id} if self.versioned else {})

    def _add(self, key: str, body: bytes | None, writer: str = "") -> dict[str, str]:
        version = Version(f"v+{next(self._ids)}", body, writer)
        self.objects[key] = [*self.objects.get(key, []), version] if self.versioned else [version]
        return self._headers(version)

    def _get(self, key: str, request: Request) -> Response:
        if (body := self._current(key)) is None:
            return s3_error(404, "NoSuchKey")
        first, last = map(int, re.findall(r"\d+", request.headers["Range"]))
        if first >= len(body):
            return s3_error(416, "InvalidRange")
        return 206, self._headers(self.objects[key][-1]), body[first:last + 1]

    def _put(self, key: str, request: Request) -> Response:
        if any(request.headers[name] != value for name, value in self.required_headers.items()):
            return s3_error(403, "AccessDenied", "explicit deny in a resource-based policy")
        md5 = base64.b64encode(hashlib.md5(request.body).digest()).decode()
        if self.locked and request.headers["Content-MD5"] != md5:
            return s3_error(400, "InvalidRequest", "Content-MD5 is required with Object Lock parameters")
        if "If-None-Match" in request.headers and self._current(key) is not None:
            return s3_error(412, "PreconditionFailed")
        return 200, self._add(key, request.body, request.headers.get("x-amz-meta-writer", "")), b""

    def _delete(self, key: str, request: Request) -> Response:
        if "versionId" not in request.query:
            return 204, self._add(key, None), b""
        if self.locked:
            return s3_error(403, "AccessDenied", "Access Denied because object protected by object lock.")
        self.objects[key] = [each for each in self.objects.get(key, []) if each.id != request.query["versionId"]]
        return 204, {}, b""

    def _list(self, query: dict[str, str]) -> Response:
        prefix = query["prefix"]
        keys = sorted(key for key in self.objects if key.startswith(prefix))
        if "versions" in query:
            items = [xml("DeleteMarker" if each.body is None else "Version", Key=key, VersionId=each.id,
                         IsLatest=str(each is self.objects[key][-1]).lower())
                     for key in keys for each in reversed(self.objects[key])]
            return 200, {}, xml("ListVersionsResult", "".join(items[:int(query["max-keys"])])).encode()
        entries = {}
        for key in keys:
            if (body := self._current(key)) is not None:
                name, slash, _ = key.removeprefix(prefix).partition("/")
                entries[name + slash] = (xml("CommonPrefixes", Prefix=prefix + name + slash) if slash
                                         else xml("Contents", Key=key, Size=len(body)))
        return 200, {}, xml("ListBucketResult", "".join(entries.values()), IsTruncated="false").encode()


class R2Bucket(Bucket):
    """Cloudflare R2 names a version for each object, but has no versioning."""

    def __call__(self, request: Request) -> Response:
        if request.query.keys() & {"versions", "versionId"}:
            return s3_error(501, "NotImplemented")
        status, headers, body = super().__call__(request)
        return status, headers | {"x-amz-version-id": "7e"}, body


class GoogleBucket(Bucket):
    """Google Cloud Storage has its own precondition for writes, and none for a multipart upload."""

    def __init__(self) -> None:
        super().__init__()
        self.uploads: dict[str, bytes] = {}

    def __call__(self, request: Request) -> Response:
        families = {name.lower().split("-")[1] for name in request.headers if name.lower().startswith("x-")}
        if families >= {"amz", "goog"}:
            return s3_error(400, "ExcessHeaderValues", "Requests cannot specify both x-amz and x-goog headers.")
        signed = re.findall(r"SignedHeaders=(.*),", request.headers["Authorization"])[0].split(";")
        if any(name.startswith("x-") and name not in signed for name in request.headers):
            return s3_error(400, "MalformedSecurityHeader")
        status, headers, body = super().__call__(request)
        return status, headers | {"X-GUploader-UploadID": "1"}, body

    def _post(self, key: str, request: Request) -> Response:
        if "uploads" in request.query:
            self.uploads[key] = b""
            return 200, {}, xml("InitiateMultipartUploadResult", UploadId="1").encode()
        self._add(key, self.uploads.pop(key))
        return 200, {}, xml("CompleteMultipartUploadResult").encode()

    def _put(self, key: str, request: Request) -> Response:
        if "partNumber" in request.query:
            self.uploads[key] += request.body
            return 200, {"ETag": "part"}, b""
        if request.headers["x-goog-if-generation-match"] == "0" and self._current(key) is not None:
            return s3_error(412, "PreconditionFailed")
        body: bytes | None = request.body
        if "compose" in request.query:
            body = self._current(re.findall(r"<Name>(.*)</Name>", request.body.decode())[0])
        return 200, self._add(key, body, request.headers.get("x-goog-meta-writer", "")), b""
