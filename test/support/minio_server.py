"""Runs MinIO on a loopback port, with one bucket. The program is in the variable MINIO or in PATH."""

import base64
import http.client
import os
import pathlib
import shutil
import subprocess
import unittest

from deadlines import PATIENCE_SECONDS
from server_process import DIE_WITH_PARENT, free_port, wait_until

ACCESS_KEY, SECRET_KEY = "test-access-key", "test/secret+key"
KMS_KEY = "test-kms-key"


def s3_environment(address):
    """Sets all endpoints and sources of credentials, so that the user's environment cannot redirect a test."""
    return {
        "AWS_ENDPOINT_URL": f"http://{address}", "AWS_ENDPOINT_URL_S3": f"http://{address}", "no_proxy": "*",
        "AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY, "AWS_SESSION_TOKEN": "",
        "AWS_REGION": "us-east-1", "AWS_ENDPOINT_URL_STS": f"http://{address}", "AWS_WEB_IDENTITY_TOKEN_FILE": "",
        "AWS_SHARED_CREDENTIALS_FILE": os.devnull, "AWS_PROFILE": "", "AWS_MAX_ATTEMPTS": "",
    }


class Minio:
    def __init__(self, directory):
        self._program = os.environ.get("MINIO") or shutil.which("minio")
        if not self._program:
            raise unittest.SkipTest("needs minio in PATH or in MINIO")
        self._directory = pathlib.Path(directory)
        (self._directory / "data/backups").mkdir(parents=True)
        self.address = f"127.0.0.1:{free_port()}"
        self.environment = s3_environment(self.address)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.stop()

    @staticmethod
    def url(prefix):
        return f"s3://backups/{prefix}"

    def start(self):
        settings = {"MINIO_ROOT_USER": ACCESS_KEY, "MINIO_ROOT_PASSWORD": SECRET_KEY, "MINIO_BROWSER": "off",
                    "MINIO_UPDATE": "off", "HOME": str(self._directory), "PATH": os.environ["PATH"],
                    "MINIO_KMS_SECRET_KEY": f"{KMS_KEY}:{base64.b64encode(bytes(32)).decode()}"}
        log_path = self._directory / "log"
        with log_path.open("ab") as log:
            # --quiet also turns off the check for a newer release.
            self._process = subprocess.Popen(
                [*DIE_WITH_PARENT, self._program, "server", "--quiet", f"--address={self.address}",
                 self._directory / "data"], env=settings, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_until(self._is_ready, log_path.read_text)

    def stop(self):
        self._process.kill()
        self._process.wait()

    def request(self, method, path, *headers):
        """Returns the headers and the body of the response to a request that curl signs."""
        return subprocess.check_output(
            ["curl", "-sSi", "--fail-with-body", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "-X", method,
             "-u", f"{ACCESS_KEY}:{SECRET_KEY}", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD",
             *(f"-H{each}" for each in headers), f"http://{self.address}{path}"], text=True, errors="replace")

    def _is_ready(self):
        connection = http.client.HTTPConnection(self.address, timeout=PATIENCE_SECONDS)
        try:
            connection.request("GET", "/minio/health/cluster")
            return connection.getresponse().status == 200
        except OSError:
            return False
        finally:
            connection.close()
