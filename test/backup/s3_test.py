"""Tests the S3 target. Usage: s3_test.py TROUPECTL TROUPE [OnMock|OnMinio]

OnMinio also runs the cases of target_test.cpp, from the program in TROUPECTL_TEST.
"""

import collections
import contextlib
import http.client
import os
import subprocess
import unittest.mock

from backup_case import ENVIRONMENT, BackupCase, main
from s3_mock import Bucket, GoogleBucket, R2Bucket, s3_error, serve

from deadlines import PATIENCE_SECONDS
from minio_server import ACCESS_KEY, KMS_KEY, SECRET_KEY, Minio
from server_process import free_port, wait_until

NO_KEYS = {"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": ""}
QUICK_EXPIRY = ("--base-interval=200ms", "--keep=300ms")


class OnMock(BackupCase):
    def setUp(self):
        super().setUp()
        self.enterContext(unittest.mock.patch.dict(ENVIRONMENT))
        self.location = Minio.url("prod")
        self.bucket = Bucket()
        self.respond = self.bucket
        self.address = self.enterContext(serve(lambda request: self.respond(request)))

    def backed_up(self, *flags):
        """Returns a member with one key, and its running backup."""
        member = self.running_troupe()
        self.put(member, b"value")
        recorder = self.record([member], *flags)
        recorder.sync()
        return member, recorder

    def fail_first(self, *responses):
        pending = collections.deque(responses)

        def respond(request):
            with self.bucket.lock:
                return pending.popleft() if pending else self.bucket(request)

        self.respond = respond

    def test_restore_outlasts_throttling_timeouts_and_lost_connections(self):
        self.backed_up()[1].stop()
        slow_down = s3_error(503, "SlowDown", "Please reduce your request rate.")
        self.fail_first(slow_down, slow_down, s3_error(400, "RequestTimeout"))
        self.assertIn("SlowDown (HTTP 503): Please reduce your request rate.", self.backup("verify"))

        def drop_three_connections(request):
            if "bases/" in request.path and "list-type" not in request.path:
                self.fail_first(None, None)
                return None
            return self.bucket(request)

        self.respond = drop_three_connections
        self.assertEqual(self.value(self.restored()), b"value")

    def test_outage_shows_in_the_metrics_and_a_signal_ends_the_retries(self):
        _, recorder = self.backed_up()
        self.respond = lambda _: s3_error(503, "SlowDown")
        recorder.wait_for_log("S3 request failed; retrying")
        wait_until(lambda: recorder.metric("failures_total") > 1 and recorder.metric("age_seconds") > 0.5, recorder.log)
        recorder.process.terminate()
        recorder.process.wait(PATIENCE_SECONDS)

    def test_gives_up_early_on_a_lasting_error_a_wrong_address_or_the_attempt_limit(self):
        for status, code in ((507, "XMinioStorageFull"), (501, "NotImplemented"), (400, "InvalidRequest")):
            self.fail_first(s3_error(status, code, "a <b>\n"))
            self.assertIn(f"{code} (HTTP {status}): a <b>\\n", self.backup("list", code=1))
        with unittest.mock.patch.dict(ENVIRONMENT, AWS_ENDPOINT_URL_S3=f"http://127.0.0.1:{free_port()}"):
            self.assertIn("connect to server", self.backup("list", code=1))
        ENVIRONMENT["AWS_MAX_ATTEMPTS"] = "2"
        self.respond = lambda _: s3_error(503, "SlowDown")
        self.assertEqual(self.backup("list", code=1).count("retrying"), 1)

    def test_writes_to_a_virtual_host_that_demands_a_kms_key(self):
        self.bucket.required_headers = {"x-amz-server-side-encryption": "aws:kms",
                                        "x-amz-server-side-encryption-aws-kms-key-id": "alias/backup",
                                        "Host": self.address.replace("127.0.0.1", "backups.localhost")}
        # libcurl resolves names under "localhost" to the loopback address by itself.
        ENVIRONMENT.update(TROUPE_S3_SSE_KMS_KEY_ID="alias/backup", TROUPE_S3_ADDRESSING_STYLE="virtual",
                           AWS_ENDPOINT_URL_S3=f"http://{self.address.replace('127.0.0.1', 'localhost')}")
        self.backed_up()[1].stop()
        self.assertIn("intact", self.backup("verify"))

    def test_follows_a_temporary_redirect_and_names_the_region_of_a_permanent_one(self):
        def redirect(to):
            return lambda request: (307, {"Location": to + request.path}, b"")

        with serve(redirect(f"http://{self.address}")):
            self.backed_up()[1].stop()
            self.assertIn("intact", self.backup("verify"))
            for to in ("", "ftp://127.0.0.1"):
                self.respond = redirect(to)
                self.assertIn("HTTP 307", self.backup("list", code=1))
            self.respond = lambda _: (301, {"x-amz-bucket-region": "eu-west-1"}, s3_error(301, "PermanentRedirect")[2])
            self.assertIn("set AWS_REGION=eu-west-1", self.backup("list", code=1))

    def first_base(self):
        with self.bucket.lock:
            return min(key for key in self.bucket.objects if key.startswith("prod/bases/"))

    def test_expiry_frees_the_space_in_a_versioned_bucket(self):
        self.bucket.versioned = True
        member, recorder = self.backed_up(*QUICK_EXPIRY)
        base = self.first_base()
        wait_until(lambda: not self.bucket.objects[base], recorder.log)
        recorder.stop()
        self.bucket.objects["prod/head"][:0] = self.bucket.objects["prod/.troupe-write-check"] * 5
        self.record([member], *QUICK_EXPIRY)
        wait_until(lambda: len(self.bucket.objects["prod/head"]) <= 2, "old versions of the head are deleted")

    def test_expiry_that_may_not_delete_downloads_a_base_once(self):
        _, recorder = self.backed_up("--base-interval=100ms")
        recorder.wait_for_log("stored a base", 2)
        recorder.stop()
        downloads = []

        def respond(request):
            if request.command == "GET" and "/bases/0" in request.path:
                downloads.append(request.headers["Range"])
            return s3_error(403, "AccessDenied") if request.command == "DELETE" else self.bucket(request)

        self.respond = respond
        for _ in range(2):
            self.assertIn("AccessDenied", self.backup("prune", "--keep=1ms", code=1))
        self.assertEqual(len([each for each in downloads if each != "bytes=0-0"]), 1)

    def test_writes_under_object_lock_and_says_why_expiry_frees_nothing(self):
        self.bucket.versioned = self.bucket.locked = True
        _, recorder = self.backed_up(*QUICK_EXPIRY)
        base = self.first_base()
        wait_until(lambda: self.bucket.objects[base][-1].body is None, recorder.log)
        recorder.wait_for_log("protected by object lock")
        recorder.stop()
        self.assertEqual(recorder.log().count("lifecycle rule"), 1)
        self.assertIn("intact", self.backup("verify"))

    def test_follows_a_credentials_file_that_rotates(self):
        path = self.home / "credentials"
        ENVIRONMENT.update(NO_KEYS, AWS_SHARED_CREDENTIALS_FILE=str(path), AWS_PROFILE="backup")
        self.assertIn(f"{path}: No such file", self.backup("list", code=128))
        path.write_text(f"[backup]\naws_access_key_id={ACCESS_KEY}\naws_secret_access_key={SECRET_KEY}\n")
        _, recorder = self.backed_up()
        path.write_text("[backup]\n")
        recorder.wait_for_log("using the previous ones")
        recorder.sync()
        self.bucket.credentials = {"second": ("second-secret", "second-token")}
        recorder.wait_for_log("ExpiredToken")
        path.write_text("[backup]\naws_access_key_id=second\naws_secret_access_key=second-secret\n"
                        "aws_session_token=second-token\n")
        recorder.stop()

    def test_renews_a_web_identity_and_shares_it_between_threads(self):
        path = self.home / "token"
        ENVIRONMENT.update(NO_KEYS, AWS_WEB_IDENTITY_TOKEN_FILE=str(path), AWS_ROLE_ARN="arn:aws:iam::1:role/backup")
        path.write_text("first.jwt\n")
        self.assertIn("InvalidIdentityToken (HTTP 400): cannot verify ***", self.backup("list", code=1))
        self.bucket.identity_token, self.bucket.session_seconds = "first.jwt", 2
        _, recorder = self.backed_up()
        self.bucket.session_seconds = 3600
        sessions = len(self.bucket.sessions)
        wait_until(lambda: len(self.bucket.sessions) > sessions, "a renewal before the expiry")
        self.assertEqual(recorder.metric("failures_total"), 0)
        with self.bucket.lock:
            path.write_text("second.jwt")
            self.bucket.identity_token = "second.jwt"
            self.bucket.credentials.clear()
        recorder.stop()
        self.bucket.sessions.clear()
        self.assertEqual(self.value(self.restored()), b"value")
        self.assertEqual([each["RoleArn"] for each in self.bucket.sessions], [ENVIRONMENT["AWS_ROLE_ARN"]])

    def test_signs_the_session_token_and_prints_no_credential(self):
        seen = []
        with serve(lambda request: seen.append(request.headers) or s3_error(403, "ExpiredToken", seen[0])):
            ENVIRONMENT["AWS_SESSION_TOKEN"] = "the-token"
            output = self.backup("list", code=1)
        self.assertIn("ExpiredToken (HTTP 403)", output)
        self.assertEqual(seen[0]["x-amz-security-token"], "the-token")
        self.assertIn("x-amz-security-token", seen[0]["Authorization"])
        for secret in (ACCESS_KEY, SECRET_KEY, "the-token"):
            self.assertNotIn(secret, output)

    def test_does_not_take_another_web_server_for_an_empty_bucket(self):
        for status in (200, 404):
            with serve(lambda _, status=status: (status, {}, b"<html><br></html>")):
                self.assertIn("not an S3 response", self.backup("list", code=1))

    def test_refuses_a_server_without_conditional_writes(self):
        def respond(request):
            if request.command == "GET" and "list-type" not in request.path:
                return s3_error(404, "NoSuchKey")
            return 200, {}, b"<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>"

        self.enterContext(serve(respond))
        recorder = self.record([self.running_troupe()])
        self.assertEqual(recorder.wait_for_exit(), 1)
        self.assertIn("ignores If-None-Match", recorder.log())

    def test_google_cloud_storage_keeps_two_writers_apart_and_takes_large_files(self):
        self.respond = self.bucket = GoogleBucket()
        member = self.running_troupe()
        for _ in range(17):
            self.put(member, os.urandom(1 << 20))
        first = self.record([member])
        first.sync()
        second = self.record([member])
        wait_until(lambda: "standing by" in first.log() + second.log(), second.log)
        second.kill()
        self.put(member, b"value")
        first.stop()
        self.assertEqual([key for key, kept in self.bucket.objects.items() if kept[-1].body and "/." in key], [])
        self.assertEqual(self.value(self.restored()), b"value")

    def test_r2_expires_files_without_a_warning_about_versions(self):
        self.respond = self.bucket = R2Bucket()
        _, recorder = self.backed_up(*QUICK_EXPIRY)
        base = self.first_base()
        wait_until(lambda: self.bucket.objects[base][-1].body is None, recorder.log)
        recorder.stop()
        self.assertNotIn("cannot delete old versions", recorder.log())

    def test_renews_the_credentials_of_eks_pod_identity(self):
        path = self.home / "token"
        ENVIRONMENT.update(NO_KEYS, AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=str(path),
                           AWS_CONTAINER_CREDENTIALS_FULL_URI=f"http://{self.address}/v1/credentials")
        self.assertIn(f"{path}: No such file", self.backup("list", code=1))
        path.write_text("first.jwt\n")
        with unittest.mock.patch.dict(ENVIRONMENT, http_proxy=f"http://127.0.0.1:{free_port()}", no_proxy=""):
            self.assertRegex(self.backup("list", code=1), "cannot get container credentials from .*: HTTP 400")
        self.bucket.identity_token = "first.jwt"
        _, recorder = self.backed_up()
        with self.bucket.lock:
            path.write_text("second.jwt")
            self.bucket.identity_token = "second.jwt"
            self.bucket.credentials.clear()
        recorder.stop()
        self.assertEqual(len(self.bucket.sessions), 2)
        self.assertEqual(self.value(self.restored()), b"value")


class OnMinio(BackupCase):
    def setUp(self):
        super().setUp()
        self.enterContext(unittest.mock.patch.dict(ENVIRONMENT))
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
            attempts[request.command, request.path] += 1
            attempt = attempts[request.command, request.path] % 3 if "If-None-Match" in request.headers else 0
            if attempt == 1:
                return s3_error(200 if request.command == "POST" else 500, "InternalError")
            with contextlib.closing(http.client.HTTPConnection(self.minio.address,
                                                               timeout=PATIENCE_SECONDS)) as upstream:
                upstream.request(request.command, request.path, request.body, dict(request.headers))
                response = upstream.getresponse()
                result = response.status, dict(response.headers), response.read()
            return None if attempt == 2 else result

        with serve(respond):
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

    def test_encrypts_and_expires_in_a_versioned_bucket(self):
        self.minio.request("PUT", "/versioned", "x-amz-bucket-object-lock-enabled: true")
        self.location = "s3://versioned/prod"
        ENVIRONMENT["TROUPE_S3_SSE_KMS_KEY_ID"] = KMS_KEY
        self.run_target_tests("*")
        recorder = self.record([self.running_troupe()], *QUICK_EXPIRY)
        recorder.sync()

        def versions():
            return self.minio.request("GET", "/versioned?prefix=prod%2Fbases&versions=")

        first = versions().split("<Key>")[1].split("<")[0]
        wait_until(lambda: first not in versions(), recorder.log)
        recorder.stop()
        self.assertNotIn("cannot delete", recorder.log())
        self.assertIn(KMS_KEY, self.minio.request("GET", "/versioned/prod/head"))
        self.assertIn("intact", self.backup("verify"))

    def test_reports_a_missing_bucket_and_a_wrong_secret(self):
        self.assertIn("NoSuchBucket", self.ctl("backup", "list", "--from=s3://missing", code=1))
        ENVIRONMENT["AWS_SECRET_ACCESS_KEY"] = "wrong"
        self.assertIn("SignatureDoesNotMatch", self.backup("list", code=1))


if __name__ == "__main__":
    main()
