"""A lone member with damaged files: it serves the rest, or refuses without a change, and can be salvaged.

Usage: lone_member_test.py TROUPE TROUPECTL
"""

import os
import queue
import shutil

import grpc
from damage_case import API, BLOCK, PATIENCE_SECONDS, DamageCase, ctl, flip, flip_in, logged, main, wait_until
from server_process import Cluster


class LoneMember(DamageCase):
    def setUp(self):
        super().setUp()
        self.members = self.found_restored(1, ["--corrupt-check-time=1s"])
        [self.member] = self.members
        for number in range(6):
            self.put(self.member, f"new{number}")

    def stop(self):
        self.assertEqual(self.member.stop(), 0)

    def verify(self):
        return ctl("verify", self.member.data_dir)

    def test_verify_accepts_an_intact_member_once_it_has_stopped(self):
        self.assertIn("the member is running", self.verify().stderr)
        self.stop()
        self.assertEqual(self.verify().returncode, 0, self.verify().stdout)
        self.expect_complete_salvage(self.members)

    def test_serves_all_other_keys_and_salvage_names_the_damaged_one(self):
        self.stop()
        path = flip_in(self.member, "state/*.blob", self.written["new3"])
        self.assertIn(f"{path} is damaged", self.verify().stdout)
        self.members.start()
        failed = [key for key in self.written if not self.read(self.member, key, PATIENCE_SECONDS)]
        self.assertEqual(failed, ["new3"], self.member.log_tail())
        answer = self.call(self.member, "KV/Range", API.RangeRequest(key=b"new3"))
        self.assertEqual(answer.code, "UNAVAILABLE")
        self.await_log(self.member, f"{path} is damaged")
        self.assertIn("has a damaged store", ctl("--endpoints", self.member.address, "status").stdout)
        self.put(self.member, "later")

        self.stop()
        snapshot, lacks = self.salvage(self.members)
        self.assertEqual(lacks, ['The keys after "new2" up to and including "new3" may be missing or outdated'])
        del self.written["new3"]
        self.assertTrue(self.content_of(snapshot) == self.written)

    def test_refuses_writes_that_need_a_damaged_value_and_no_later_member_applies_them(self):
        self.members = self.found(1, name="young")
        [member] = self.members
        self.written = {}
        for key in "damaged", "other":
            self.put(member, key)
        self.assertEqual(member.stop(), 0)
        blob = flip_in(member, "state/*.blob", self.written["damaged"])
        self.members.start()
        put = API.PutRequest(key=b"damaged", value=b"refused", prev_kv=True)
        delete = API.DeleteRangeRequest(key=b"a", range_end=b"z", prev_kv=True)
        both = [API.RequestOp(request_put=each) for each in (API.PutRequest(key=b"other"), put)]
        for method, request in ("KV/Put", put), ("KV/DeleteRange", delete):
            self.assertIn("nothing was written", self.call(member, method, request).text)
            self.put(member, "later")
        self.assertNotIn("restarting", logged(member))
        self.assertFalse(self.call(member, "KV/Txn", API.TxnRequest(success=both)).ok)
        self.put(member, "later")
        self.assertTrue(self.read(member, "other"))
        member.kill()
        self.expect_complete_salvage(self.members)
        self.members.start()
        self.assertIn("nothing was written", self.call(member, "KV/Put", put).text)
        self.put(member, "last")
        self.assertTrue(blob.exists())
        learner = self.joiner("learner", self.members)
        learner.wait_ready()
        Cluster([member, learner]).settle()
        self.assertTrue(all(self.read(learner, key, PATIENCE_SECONDS, serializable=True) for key in self.written))

    def test_overwrites_and_deletes_damaged_values(self):
        for key in "overwritten", "deleted":
            self.put(self.member, key)
        self.stop()
        for key in "overwritten", "deleted":
            flip_in(self.member, "state/*.blob", self.written[key])
        self.members.start()
        self.put(self.member, "overwritten")
        self.assertTrue(self.call(self.member, "KV/DeleteRange", API.DeleteRangeRequest(key=b"deleted")).ok)
        self.written["deleted"] = None
        self.expect_all_keys(self.members)

    def test_a_physical_compaction_reports_a_damaged_table(self):
        for _ in range(3):
            self.put(self.member, "small", 1000)
        self.stop()
        flip_in(self.member, "state/*.sst", self.written["small"])
        self.members.start()
        for _ in range(2):
            self.put(self.member, "zzz", 1000)
        answer = self.call(self.member, "KV/Range", API.RangeRequest(key=b"zzz"))
        header = API.RangeResponse.FromString(answer.payload).header
        answer = self.call(self.member, "KV/Compact", API.CompactionRequest(revision=header.revision, physical=True))
        self.assertIn("corrupt", answer.text)

    def test_refuses_a_shortened_log_until_the_loss_is_accepted(self):
        applied = self.member.metric("etcd_server_proposals_applied_total")
        record = self.member.data_dir / "log-end"
        wait_until(lambda: record.exists() and record.read_bytes().endswith(b"%020d\n" % applied), "the record")
        self.member.kill()
        segment = max(self.member.data_dir.glob("log/*.seg"))
        os.truncate(segment, segment.read_bytes().index(self.written["new3"]) // BLOCK * BLOCK)
        self.expect_refusal(self.member, "has lost acknowledged entries", record, "troupectl salvage")
        self.assertIn(f"but had reached entry {applied:.0f}", self.verify().stdout)
        self.assertIn(f"the log ends with entry {applied:.0f}", "".join(self.salvage(self.members)[1]))
        record.unlink()
        self.members.start()
        self.assertTrue(self.read(self.member, "new2"))

    def test_a_watch_of_previous_values_ends_only_its_stream(self):
        self.flush(self.members)
        flip_in(self.member, "state/*.blob", self.written["new3"])
        requests = queue.SimpleQueue()
        self.addCleanup(requests.put, None)
        create = API.WatchCreateRequest(key=b"new3", prev_kv=True)
        requests.put(API.WatchRequest(create_request=create).SerializeToString())
        stream = self.clients[self.member.pid].stream("Watch/Watch", iter(requests.get, None), timeout=PATIENCE_SECONDS)
        next(stream)
        self.put(self.member, "new3")
        with self.assertRaises(grpc.RpcError) as ended:
            next(stream)
        self.assertEqual(ended.exception.code(), grpc.StatusCode.UNAVAILABLE)
        self.expect_all_keys(self.members)

    def test_salvage_replays_the_log_after_a_crash(self):
        self.flush(self.members)
        self.put(self.member, "unflushed")
        self.member.kill()
        self.expect_complete_salvage(self.members)

    def test_refuses_to_start_without_current_and_deletes_nothing(self):
        self.stop()
        current = self.member.data_dir / "state/CURRENT"
        content = current.read_bytes()
        current.unlink()
        self.expect_refusal(self.member, current, "troupectl salvage")
        self.expect_complete_salvage(self.members)
        current.write_bytes(content)
        self.members.start()
        self.expect_all_keys(self.members)

    def test_salvage_needs_no_manifest(self):
        self.stop()
        [manifest] = self.member.data_dir.glob("state/MANIFEST-*")
        flip(manifest, manifest.stat().st_size // 2)
        self.expect_refusal(self.member, "MANIFEST", "troupectl salvage")
        self.expect_complete_salvage(self.members)

    def test_salvage_without_a_manifest_finds_the_newest_of_many_tables(self):
        for _ in range(4):
            self.put(self.member, "later")
            self.stop()
            current = self.member.data_dir / "state/CURRENT"
            current.rename(self.home / "CURRENT")
            self.expect_complete_salvage(self.members)
            (self.home / "CURRENT").rename(current)
            self.members.start()

    def test_skips_damage_in_entries_that_the_state_holds(self):
        self.stop()
        path = flip_in(self.member, "log/*.seg", self.written["new2"])
        for _ in range(2):
            self.members.start()
            self.expect_all_keys(self.members)
            self.put(self.member, "later")
            wait_until(lambda: self.member.metric("troupe_damaged_files") == 1, "the scrub finds the segment")
            self.stop()
        self.assertIn(str(path), logged(self.member))

    def test_refuses_a_hole_in_the_entries_that_it_needs(self):
        self.member.kill()
        path = flip_in(self.member, "log/*.seg", self.written["new2"])
        self.expect_refusal(self.member, path, "troupectl salvage")
        snapshot, lacks = self.salvage(self.members)
        self.assertIn('key:"new4"', "".join(lacks))
        self.assertEqual([key for key in self.content_of(snapshot) if key.startswith("new")], ["new0", "new1"])
        [restored] = self.found(1, snapshot=snapshot, name="imported")
        done = ctl("--endpoints", restored.address, "import", f"{snapshot}.unapplied.jsonl")
        self.assertEqual(done.returncode, 0, done.stderr)
        del self.written["new2"]
        self.expect_all_keys([restored])

    def test_salvage_reads_a_segment_without_its_header(self):
        self.member.kill()
        segment = max(self.member.data_dir.glob("log/*.seg"))
        flip(segment, 100)
        self.expect_refusal(self.member, segment)
        self.expect_complete_salvage(self.members)

    def test_salvage_reads_a_blob_file_without_its_header_and_footer(self):
        self.stop()
        for path in self.member.data_dir.glob("state/*.blob"):
            flip(path, 0)
            flip(path, path.stat().st_size - 1)
        self.expect_complete_salvage(self.members)

    def test_a_copy_uses_the_given_wal_dir_and_not_the_originals(self):
        wal, copy, wal_copy = (self.home / name for name in ("wal", "copy", "wal-copy"))
        self.stop()
        (self.member.data_dir / "log").rename(wal)
        self.member.arguments.append(f"--wal-dir={wal}")
        self.members.start()
        self.stop()
        self.assertEqual(self.verify().returncode, 0)
        shutil.copytree(self.member.data_dir, copy)
        shutil.copytree(wal, wal_copy)
        self.members.start()
        for directories in (copy, wal_copy), (copy / "state",), (wal_copy,):
            self.assertIn("no damage", ctl("verify", *directories).stdout, directories)
        self.assertIn("It is complete", ctl("salvage", wal_copy, copy, "--to", self.home / "copy.db").stdout)

    def test_names_a_damaged_identity(self):
        self.stop()
        flip(self.member.data_dir / "identity", 3)
        self.expect_refusal(self.member, "identity is corrupt")
        self.expect_complete_salvage(self.members)


if __name__ == "__main__":
    main()
