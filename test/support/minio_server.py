"""Runs MinIO on a loopback port, with one bucket. The program is in the variable MINIO or in PATH."""

import http.client
import os
import pathlib
import shutil
import subprocess
import unittest

from server_process import DIE_WITH_PARENT, free_port, wait_until

ACCESS_KEY, SECRET_KEY = "test-access-key", "test/secret+key"


def s3_environment(address):
    """Sets both endpoint variables, so that the user's environment cannot send a test to another server."""
    return {
        "AWS_ENDPOINT_URL": f"http://{address}", "AWS_ENDPOINT_URL_S3": f"http://{address}", "no_proxy": "*",
        "AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY, "AWS_SESSION_TOKEN": "",
        "AWS_REGION": "us-east-1",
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
                    "MINIO_UPDATE": "off", "HOME": str(self._directory), "PATH": os.environ["PATH"]}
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

    def _is_ready(self):
        connection = http.client.HTTPConnection(self.address, timeout=30)
        try:
            connection.request("GET", "/minio/health/cluster")
            return connection.getresponse().status == 200
        except OSError:
            return False
        finally:
            connection.close()
