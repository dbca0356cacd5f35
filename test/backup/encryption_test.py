"""Encrypted backups and snapshots, judged by the stock `age`.

Usage: encryption_test.py TROUPECTL TROUPE [Encryption|OnMinio]
"""

import base64
import re
import shutil
import subprocess

from backup_case import ENVIRONMENT, TROUPE, BackupCase, main, member_flags

from auth_client import password_of
from minio_server import Minio
from server_process import wait_until

KEY, VALUE = b"/registry/secrets/the-key", b"the-secret-value"
PASSWORD_HASH = b"$04$"  # the cost field of bcrypt
ZSTD_MAGIC = re.escape(b"\x28\xb5\x2f\xfd")


def run(*command, data=b"", check=True):
    return subprocess.run(command, input=data, capture_output=True, check=check).stdout


def sync_and_kill(recorder):
    """Saves the two seconds that the metrics listener takes to shut down."""
    recorder.sync()
    recorder.kill()


def secrets_in(data):
    """Searches the bytes, their Zstandard frames, and the bodies of age stanzas."""
    parts = [data]
    parts += [run("zstd", "-dc", data=data[at.start():], check=False) for at in re.finditer(ZSTD_MAGIC, data)]
    parts += [base64.b64decode(body + b"==") for body in re.findall(rb"(?m)^-> .*\n([\w+/\n]*)", data)]
    return {secret for secret in (KEY, VALUE, PASSWORD_HASH) for part in parts if secret in part}


class EncryptionCase(BackupCase):
    def new_key(self, name):
        """Returns the flags that encrypt to a new key, and that decrypt with it."""
        run("age-keygen", "-o", self.home / name)
        public = run("age-keygen", "-y", self.home / name).decode().strip()
        return f"--encrypt-to={public}", f"--identity={self.home / name}"

    def write(self, client, value=VALUE):
        return client.call("KV/Put", key=KEY, value=value).header.revision

    def read(self, client):
        return client.call("KV/Range", key=KEY).kvs[0].value

    def check_round_trip(self, stored_files):
        """`stored_files` returns the paths of all files in the target."""
        (to_first, first), (to_second, second), (_, wrong) = map(self.new_key, ("first", "second", "wrong"))
        (self.home / "recipients").write_text(f"# the second key\r\n{to_second.partition('=')[2]}\r\n")
        member = self.running_troupe()
        root = self.caller(member).enable_auth()
        login = f"--user=root:{password_of('root')}"
        flags = (to_first, f"--encrypt-to={self.home / 'recipients'}", login)
        self.write(root)
        sync_and_kill(self.record([member], *flags))
        root.add_user("alice")
        revision = self.write(root, VALUE + b" again")
        self.write(root, b"a mistake")
        sync_and_kill(self.record([member], *flags))

        self.assertEqual([(span["bases"], span["last_revision"]) for span in self.spans()], [(1, revision + 1)])
        self.assertEqual({path: found for path in stored_files() if (found := secrets_in(path.read_bytes()))}, {})
        for identity, text in (((), "is encrypted; pass --identity"), ((wrong,), "is encrypted to another key")):
            for command in (("verify",), ("restore", "--data-dir=failed")):
                error = self.backup(*command, *identity, code=1)
                self.assertIn(text, error)
                self.assertIn(to_first.partition("=")[2], error)
        self.assertFalse((self.home / "failed").exists())
        self.assertIn("intact", self.backup("verify", wrong, second))
        restored = self.caller(self.restored(first, f"--revision={revision}")).login("root")
        self.assertEqual(self.read(restored), VALUE + b" again")
        self.ctl("undo", KEY.decode(), f"--to-revision={revision}", "--yes", f"--from={self.location}", second, login,
                 f"--endpoints={member.address}")
        self.assertEqual(self.read(root), VALUE + b" again")


class Encryption(EncryptionCase):
    def files(self, pattern="**/*"):
        return sorted(path for path in self.location.glob(pattern) if path.is_file())

    def test_stores_no_secret_and_is_read_by_age(self):
        self.check_round_trip(self.files)
        (base,) = self.files("bases/*")
        snapshot, *segments = (run("age", "-d", "-i", self.home / "second", path)
                               for path in [base, *self.files("changes/*/*")])
        # Also shows that the search would find them.
        self.assertEqual(secrets_in(snapshot), {KEY, VALUE, PASSWORD_HASH})
        self.assertEqual(set().union(*map(secrets_in, segments)), {KEY, VALUE, PASSWORD_HASH})
        (self.home / "base.db").write_bytes(run("zstd", "-dc", data=snapshot))
        self.ctl("snapshot", "status", "base.db")

    def test_new_keys_get_a_base_and_old_files_expire_without_a_private_key(self):
        (to_old, _), (to_new, new) = map(self.new_key, ("old", "new"))
        member = self.running_troupe()
        self.write(self.caller(member))
        sync_and_kill(self.record([member]))
        for flag in (to_old, to_new):
            recorder = self.record([member], flag)
            recorder.wait_for_log("stored a base")
            sync_and_kill(recorder)
            self.assertIn("older files are not encrypted", recorder.log())
        self.assertEqual([span["bases"] for span in self.spans()], [3])
        self.assertEqual(self.read(self.caller(self.restored(new))), VALUE)
        recorder = self.record([member], to_new, "--keep=1ms")
        wait_until(lambda: len(list(self.location.glob("bases/*"))) == 1, recorder.log)
        sync_and_kill(recorder)
        self.assertIn("intact", self.backup("verify", new))

    def test_does_not_continue_in_clear(self):
        member = self.running_troupe()
        sync_and_kill(self.record([member], self.new_key("key")[0]))
        self.write(self.caller(member))
        arguments = ("backup", "run", f"--to={self.location}", f"--endpoints={member.address}", "--interval=30ms")
        self.assertIn("a value is empty", self.ctl(*arguments, "--encrypt-to=", code=128))
        # With the last segment lost, the first write would be a base.
        for _ in range(2):
            before = self.files()
            self.assertIn("the backup is encrypted", self.ctl(*arguments, code=1))
            self.assertEqual(self.files(), before)
            self.files("changes/*/*")[-1].write_bytes(b"")

    def test_hides_the_key_in_the_position_of_etcd_and_still_notices_a_rollback(self):
        to_key, key = self.new_key("key")
        etcd = self.etcd()
        self.write(self.caller(etcd), b"common")
        self.stop(etcd)
        shutil.copytree(etcd.data_dir, self.home / "copy")
        self.start(etcd)
        for _ in range(2):
            self.write(self.caller(etcd))
            sync_and_kill(self.record([etcd], to_key))
        self.assertEqual([(span["bases"], span["last_revision"]) for span in self.spans()], [(1, 4)])
        self.assertEqual([path for path in self.files() if secrets_in(path.read_bytes())], [])

        self.stop(etcd)
        shutil.rmtree(etcd.data_dir)
        (self.home / "copy").rename(etcd.data_dir)
        self.start(etcd)
        for _ in range(3):
            self.write(self.caller(etcd), b"forked")
        sync_and_kill(self.record([etcd], to_key, f"--accept-cluster={self.spans()[0]['cluster_id']}"))
        self.assertEqual([span["timeline"] for span in self.spans()], [1, 2])
        self.assertIn("intact", self.backup("verify", key))

    def test_snapshots_are_exchanged_with_age(self):
        (to_key, key), (_, wrong) = map(self.new_key, ("key", "wrong"))
        member = self.running_troupe()
        self.write(self.caller(member))
        self.ctl("snapshot", "save", "ours.age", to_key, f"--endpoints={member.address}")
        ours = (self.home / "ours.age").read_bytes()
        self.assertEqual(secrets_in(ours), set())
        (self.home / "plain.db").write_bytes(run("age", "-d", "-i", self.home / "key", data=ours))
        for name, *flags in (("theirs.age",), ("armored.age", "--armor")):
            run("age", "-r", to_key.partition("=")[2], "-o", self.home / name, *flags, self.home / "plain.db")
        for name in ("ours.age", "theirs.age"):
            self.assertEqual(self.ctl("snapshot", "status", name, key), self.ctl("snapshot", "status", "plain.db"))
        self.assertIn("verified 1 key", self.ctl("snapshot", "convert", "--to=etcd", "ours.age", "etcd.db", key))

        (self.home / "cut.age").write_bytes(ours[:-1])
        run("age", "-r", to_key.partition("=")[2], "-o", self.home / "text.age", data=b"no snapshot")
        for arguments, text in ((["text.age", key], "Error: text.age: "),
                                (["ours.age"], "is encrypted; run troupectl with --identity"),
                                (["ours.age", wrong], "another key"),
                                (["cut.age", key], "damaged or truncated"), (["armored.age", key], "age --decrypt")):
            self.assertIn(text, self.ctl("snapshot", "restore", "--data-dir=failed", *arguments, code=1))
        self.assertFalse((self.home / "failed").exists())
        (restored,) = self.cluster(TROUPE, "restored", 1)
        self.ctl("snapshot", "restore", "theirs.age", key, *member_flags(restored))
        self.start(restored)
        self.assertEqual(self.read(self.caller(restored)), VALUE)


class OnMinio(EncryptionCase):
    def test_stores_no_secret_and_restores(self):
        minio = self.enterContext(Minio(self.home / "minio"))
        self.location = minio.url("prod")
        ENVIRONMENT.update(minio.environment)

        def stored_files():
            paths = [path for path in (self.home / "minio/data/backups").rglob("*") if path.is_file()]
            self.assertTrue(any(b"age-encryption.org" in path.read_bytes() for path in paths))
            return paths

        self.check_round_trip(stored_files)


if __name__ == "__main__":
    main()
