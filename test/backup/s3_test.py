"""Tests the S3 target. Usage: s3_test.py TROUPECTL TROUPE [OnMock|OnMinio]

OnMinio also runs the cases of target_test.cpp, from the program in TROUPECTL_TEST.
"""

import collections
import contextlib
import http.client
import http.server
import os
import subprocess
import threading

from backup_case import ENVIRONMENT, BackupCase, main

from minio_server import ACCESS_KEY, SECRET_KEY, Minio, s3_environment


@contextlib.contextmanager
def mock_server(respond):
    """Points ENVIRONMENT at a server. respond(request) returns (status, headers, body), or None to disconnect."""

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self):
            self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            self.close_connection = True
            if response := respond(self):
                status, headers, body = response
                self.send_response_only(status)
                for name, value in (headers | {"Content-Length": len(body), "Connection": "close"}).items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(body)

        do_PUT = do_POST = do_DELETE = do_GET

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        ENVIRONMENT.update(s3_environment(f"127.0.0.1:{server.server_port}"))
        try:
            yield
        finally:
            server.shutdown()


def s3_error(status, code, message=""):
    return status, {}, f"<Error><Code>{code}</Code><Message>{message}</Message></Error>".encode()


class OnMock(BackupCase):
    def setUp(self):
        super().setUp()
        self.location = Minio.url("prod")

    def test_signs_the_session_token_and_prints_no_credential(self):
        seen = []
        with mock_server(lambda request: seen.append(request.headers) or s3_error(403, "ExpiredToken", seen[0])):
            ENVIRONMENT["AWS_SESSION_TOKEN"] = "the-token"
            output = self.backup("list", code=1)
        self.assertIn("ExpiredToken (HTTP 403)", output)
        self.assertEqual(seen[0]["x-amz-security-token"], "the-token")
        self.assertIn("x-amz-security-token", seen[0]["Authorization"])
        for secret in (ACCESS_KEY, SECRET_KEY, "the-token"):
            self.assertNotIn(secret, output)

    def test_does_not_take_another_web_server_for_an_empty_bucket(self):
        for status in (200, 404):
            with mock_server(lambda _, status=status: (status, {}, b"<html><br></html>")):
                self.assertIn("not an S3 response", self.backup("list", code=1))

    def test_refuses_a_server_without_conditional_writes(self):
        def respond(request):
            if request.command == "GET" and "list-type" not in request.path:
                return s3_error(404, "NoSuchKey")
            return 200, {}, b"<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>"

        self.enterContext(mock_server(respond))
        self.record([self.running_troupe()]).wait_for_log("ignores If-None-Match")


class OnMinio(BackupCase):
    def setUp(self):
        super().setUp()
        self.minio = self.enterContext(Minio(self.home / "minio"))
        self.location = self.minio.url("clusters/prod")
        ENVIRONMENT.update(self.minio.environment)

    def run_target_tests(self, pattern):
        done = subprocess.run([os.environ["TROUPECTL_TEST"], f"--gtest_filter=backup_target_test.{pattern}"],
                              env=ENVIRONMENT | {"TROUPE_TEST_BUCKET": self.location}, capture_output=True, text=True)
        self.assertEqual((done.returncode, "OK ]" in done.stdout), (0, True), done.stdout + done.stderr)

    def test_behaves_like_a_directory(self):
        self.run_target_tests("*")

    def test_recognizes_its_own_write_after_a_server_error_and_a_lost_response(self):
        attempts = collections.Counter()

        def respond(request):
            attempts[request.requestline] += 1
            attempt = attempts[request.requestline] % 3 if "If-None-Match" in request.headers else 0
            if attempt == 1:
                return s3_error(200 if request.command == "POST" else 500, "InternalError")
            with contextlib.closing(http.client.HTTPConnection(self.minio.address, timeout=60)) as upstream:
                upstream.request(request.command, request.path, request.body, dict(request.headers))
                response = upstream.getresponse()
                result = response.status, dict(response.headers), response.read()
            return None if attempt == 2 else result

        with mock_server(respond):
            self.run_target_tests("FirstCommitWins*")

    def test_backs_up_across_an_outage_and_restores(self):
        member = self.running_troupe()
        # Makes the base a multipart upload.
        for _ in range(20):
            self.put(member, os.urandom(1 << 20))
        recorder = self.record([member])
        recorder.sync()
        self.minio.stop()
        revision = self.put(member, b"during the outage")
        recorder.wait_for_log("S3 request")
        self.minio.start()
        self.put(member, b"afterwards")
        recorder.stop()
        self.assertEqual(len(self.spans()), 1)
        self.assertIn("intact", self.backup("verify"))
        self.assertEqual(self.value(self.restored(f"--revision={revision}")), b"during the outage")
        self.assertNotIn(SECRET_KEY, recorder.log())

    def test_reports_a_missing_bucket_and_a_wrong_secret(self):
        self.assertIn("NoSuchBucket", self.ctl("backup", "list", "--from=s3://missing", code=1))
        ENVIRONMENT["AWS_SECRET_ACCESS_KEY"] = "wrong"
        self.assertIn("SignatureDoesNotMatch", self.backup("list", code=1))


if __name__ == "__main__":
    main()
