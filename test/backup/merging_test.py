"""Merged segments, parallel reads and the head. Usage: merging_test.py TROUPECTL TROUPE [Merging|OnMinio]"""

import collections
import shutil
import subprocess
import threading
from pathlib import Path

from backup_case import ENVIRONMENT, BackupCase, main
from s3_mock import Bucket, Version, s3_error, serve

from deadlines import PATIENCE_SECONDS
from minio_server import Minio
from server_process import wait_until

# Written by `backup run` in format 2: a base at revision 1, and "key" set to "2" and "3" at those revisions, in clear
# and merged. Revision 3 is in segment 979. Then an encrypted base, and "4" in an encrypted segment.
# The merged file is compressed only for the repository.
FIXTURE = Path(__file__).with_name("format_2")
IDENTITY = f"--identity={FIXTURE / 'test-identity.txt'}"
MERGED = "merged/000000000000"


class Merging(BackupCase):
    def copy_fixture(self, merged=True):
        shutil.copytree(FIXTURE, self.location)
        subprocess.run(["zstd", "-dq", "--rm", f"{MERGED}.zst"], cwd=self.location, check=True)
        if not merged:
            subprocess.run(["tar", "-xf", MERGED, "changes"], cwd=self.location, check=True)
            (self.location / MERGED).unlink()

    def move_to_bucket(self):
        bucket = Bucket()
        bucket.objects = {str(path.relative_to(self.home)): [Version("1", path.read_bytes())]
                          for path in self.location.rglob("*") if path.is_file()}
        shutil.rmtree(self.location)
        self.location = Minio.url(self.location.name)
        return bucket

    def test_reads_format_2(self):
        self.copy_fixture()
        self.assertIn("intact", self.backup("verify", IDENTITY))
        self.assertEqual(self.value(self.restored("--revision=2")), b"2")
        self.assertEqual(self.value(self.restored(IDENTITY)), b"4")

    def test_running_backup_merges_without_a_private_key(self):
        self.copy_fixture(merged=False)
        recipient = subprocess.check_output(["age-keygen", "-y", IDENTITY.partition("=")[2]], text=True).strip()
        recorder = self.record([self.restored(IDENTITY)], f"--encrypt-to={recipient}", "--keep=36500d")
        wait_until(lambda: not (self.location / "changes/000000000000").exists(), recorder.log)
        recorder.sync()
        recorder.kill()
        self.assertTrue((self.location / MERGED).exists())
        self.assertIn("intact", self.backup("verify", IDENTITY))

    def test_failing_merge_shows_in_the_metrics(self):
        self.copy_fixture(merged=False)
        member = self.restored(IDENTITY)
        bucket = self.move_to_bucket()
        self.enterContext(serve(lambda request: s3_error(403, "AccessDenied")
                                if request.command == "PUT" and "/merged/" in request.path else bucket(request)))
        recipient = subprocess.check_output(["age-keygen", "-y", IDENTITY.partition("=")[2]], text=True).strip()
        recorder = self.record([member], f"--encrypt-to={recipient}", "--keep=36500d")
        wait_until(lambda: recorder.metric("expiry_failing"), recorder.log)
        self.assertIn("failed to merge segments", recorder.log())

    def test_restore_fetches_segments_in_parallel(self):
        self.copy_fixture(merged=False)
        bucket = self.move_to_bucket()
        lock, waiting, together = threading.Lock(), [], threading.Event()

        def respond(request):
            # These files are in the middle of the replay, and the catalog does not need them.
            if request.path[-12:].isdigit() and 100 <= int(request.path[-12:]) < 400:
                with lock:
                    waiting.append(request.path)
                    if len(waiting) == 16:
                        together.set()
                if not together.wait(PATIENCE_SECONDS):
                    return s3_error(403, "AccessDenied")
            return bucket(request)

        self.enterContext(serve(respond))
        self.assertEqual(self.value(self.restored("--revision=2")), b"2")
        self.assertEqual((len(waiting), len(set(waiting))), (300, 300))

    def test_restore_reads_a_merged_file_with_few_requests(self):
        self.copy_fixture()
        bucket, requests = self.move_to_bucket(), []
        self.enterContext(serve(lambda request: requests.append(request.path) or bucket(request)))
        self.backup("restore", "--revision=2", "--data-dir=restored")
        self.assertLess(len(requests), 100)

    def test_segment_costs_one_put_and_a_failing_head_stops_no_base(self):
        bucket, puts, refusing = Bucket(), collections.Counter(), False

        def respond(request):
            if request.command == "PUT":
                puts[request.path.split("/")[3]] += 1
                if refusing and request.path.endswith("/head"):
                    return s3_error(400, "MaxVersionsExceeded")
            return bucket(request)

        self.enterContext(serve(respond))
        self.location = Minio.url("prod")
        member = self.running_troupe()
        recorder = self.record([member])
        wait_until(lambda: self.put(member, b"busy") and puts["changes"] >= 20, recorder.log)
        self.assertEqual(puts["head"], 1)
        recorder.stop()
        # The head of a stopped backup is current, so it reveals the loss of the last segment.
        last = max(name for name in bucket.objects if "/changes/" in name)
        lost = bucket.objects.pop(last)
        self.assertIn("is missing", self.backup("list", code=1))
        bucket.objects[last] = lost

        refusing = True
        recorder = self.record([member], "--base-interval=100ms")
        recorder.wait_for_log("stored a base", 2)
        self.put(member, b"last")
        recorder.sync()
        recorder.kill()
        self.assertIn("MaxVersionsExceeded", recorder.log())
        self.assertEqual(self.value(self.restored()), b"last")


class OnMinio(BackupCase):
    def test_merges_encrypted_segments_under_writes_and_kills(self):
        minio = self.enterContext(Minio(self.home / "minio"))
        self.location = minio.url("prod")
        ENVIRONMENT.update(minio.environment)
        recipient = subprocess.check_output(["age-keygen", "-y", IDENTITY.partition("=")[2]], text=True).strip()
        member, stored = self.running_troupe(), self.home / "minio/data/backups/prod"
        client, values = self.caller(member), {}

        def write_until(condition):
            while not condition():
                recorder.metric("revision")  # fails if the process has ended
                value = str(len(values)).encode()
                values[client.call("KV/Put", key=b"key", value=value).header.revision] = value

        for condition in ((stored / "changes/000000001000").exists, (stored / MERGED).exists,
                          lambda: not (stored / "changes/000000000000/000000000999").exists()):
            recorder = self.record([member], f"--encrypt-to={recipient}", "--interval=2ms")
            recorder.sync()
            write_until(condition)
            recorder.kill()
        self.assertEqual(len(self.spans()), 1)
        self.assertIn("intact", self.backup("verify", IDENTITY))
        revision = min(values) + len(values) // 2
        self.assertEqual(self.value(self.restored(IDENTITY, f"--revision={revision}")), values[revision])


if __name__ == "__main__":
    main()
