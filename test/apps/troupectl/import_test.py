"""The input of `troupectl import`, as people and other programs write it."""

import base64
import gzip
import json
import subprocess

from command_case import CommandCase, main

# isort: split
from server_process import wait_until

KEYS = {"a": "1", "café": "x\r\ny", "empty": ""}
RECORDS = [{"key": key, "value": value} for key, value in KEYS.items()]
LINES = [json.dumps(record, ensure_ascii=False) for record in RECORDS]
TEXT = "\n".join(LINES) + "\n"


class Import(CommandCase):
    def setUp(self):
        self.ctl("del", "--prefix", "")

    def import_file(self, content, *flags, code=0):
        path = self.home / "input"
        path.write_bytes(content if isinstance(content, bytes) else content.encode())
        return self.ctl("import", path, *flags, code=code)

    def etcdctl_records(self):
        return json.loads(self.ctl("get", "--prefix", "", "-w", "json")[0]).get("kvs", [])

    def stored(self):
        pairs = ((record["key"], record.get("value", "")) for record in self.etcdctl_records())
        return {base64.b64decode(key).decode(): base64.b64decode(value).decode() for key, value in pairs}

    def test_misspelt_field_in_a_file_writes_nothing(self):
        self.ctl("put", "a", "old")
        content = "".join(f'{{"key":"k{number}"}}\n' for number in range(300)) + '{"key":"a","Value":"new"}\n'
        error = 'Error: line 301: unknown field "Value"; did you mean "value"?\nno lines were imported\n'
        self.assertEqual(self.import_file(content, code=3), ("", error))
        with open(self.home / "input") as redirected:
            self.assertEqual(self.ctl("import", stdin=redirected, code=3), ("", error))
        self.assertEqual(self.stored(), {"a": "old"})

    def test_misspelt_field_in_a_pipe_stops_at_its_line(self):
        self.ctl("put", "a", "old")
        _, error = self.ctl("import", input=b'{"key":"b"}\n{"key":"a","val":"new"}\n{"key":"c"}\n', code=3)
        self.assertRegex(error, r'line 2: unknown field "val".*\nlines 1 to 1 were imported')
        self.assertEqual(self.stored(), {"a": "old", "b": ""})

    def test_lines_before_from_line_are_not_checked(self):
        self.import_file("title\r\n" + TEXT, "--from-line=2")
        self.assertEqual(self.stored(), KEYS)

    def test_line_ends_and_byte_order_marks_do_not_matter(self):
        for content in (
            TEXT.replace("\n", "\r\n"),
            TEXT.replace("\n", "\r"),
            TEXT.rstrip(),
            "\ufeff" + TEXT,
            "\ufeff\r\n" + TEXT.replace("\n", " \n\t\n"),
            "".join(f"\ufeff{line}\n" for line in LINES),
        ):
            with self.subTest(content):
                self.setUp()
                self.assertEqual(self.import_file(content), ("imported 3 keys\n", ""))
                self.assertEqual(self.stored(), KEYS)

    def test_crlf_counts_as_one_line_end(self):
        self.assertIn("line 4: not JSON", self.import_file(TEXT.replace("\n", "\r\n") + "x", code=3)[1])

    def test_other_formats_are_named(self):
        for content, cause in (
            *((TEXT.encode(encoding), "UTF-16") for encoding in ("utf-16", "utf-16-le", "utf-16-be")),
            (TEXT.encode("utf-32"), "UTF-32"),
            (TEXT.encode("latin-1"), "line 2: not UTF-8"),
            (gzip.compress(TEXT.encode()), "gzip"),
            (json.dumps(RECORDS), "a JSON array"),
            (json.dumps(RECORDS, indent=2), "a JSON array"),
            (json.dumps(RECORDS[0], indent=2), "indented JSON"),
            (json.dumps({"header": {}, "kvs": RECORDS}), "jq -c '.kvs[]'"),
        ):
            with self.subTest(content):
                self.assertIn(cause, self.import_file(content, code=3)[1])
                self.assertEqual(self.stored(), {})

    def test_base64_reads_the_records_of_etcdctl(self):
        self.import_file(TEXT)
        for content in ("\n".join(map(json.dumps, self.etcdctl_records())), self.ctl("export", "--base64")[0]):
            self.setUp()
            self.assertEqual(self.import_file(content, "--base64"), ("imported 3 keys\n", ""))
            self.assertEqual(self.stored(), KEYS)

    def test_base64_refuses_plain_text(self):
        self.assertIn('line 1: "key" is not base64', self.import_file(TEXT, "--base64", code=3)[1])

    def test_records_that_look_like_base64_are_refused(self):
        content = b'{"key":"Y29sb3I=","value":"cmVk"}\n' * 2 + b'{"key":"Zm9v"}\n'
        for _, error in (self.import_file(content, code=3), self.ctl("import", input=content, code=3)):
            self.assertRegex(error, r"--base64=false\nno lines were imported")
        self.assertEqual(self.stored(), {})
        self.import_file(content, "--base64=false")
        self.assertEqual(self.stored(), {"Y29sb3I=": "cmVk", "Zm9v": ""})

    def test_leased_keys_keep_their_leases_and_locks_are_skipped(self):
        lease = self.ctl("lease", "grant", "300")[0].split()[1]
        for key in "service", f"lock/{int(lease, 16):x}":
            self.ctl("put", key, "up", f"--lease={lease}")
        exported, without_ttl = self.ctl("export")[0], "\n".join(map(json.dumps, self.etcdctl_records()))
        self.ctl("lease", "revoke", lease)
        self.assertEqual(self.import_file(without_ttl, "--base64")[0],
                         'imported 0 keys, skipped 1 of locks or elections, skipped 1 with a "lease" but no "ttl"\n')
        self.assertEqual(self.import_file(exported)[0], "imported 1 key, skipped 1 of locks or elections\n")
        self.assertRegex(self.ctl("lease", "timetolive", lease, "--keys")[0], r"TTL\(300s\).*\[service\]")
        self.import_file(exported, "--with-leases=false")
        self.assertEqual([record.get("lease") for record in self.etcdctl_records()], [None])

    def test_a_lease_that_ends_during_an_import_is_granted_again(self):
        line = '{"key":"%s","lease":"7b","ttl":300}\n'
        command = [self.troupectl, f"--endpoints={self.server.address}", "import", "--max-txn-ops=1"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as importing:
            print(line % "a" + line % "b", file=importing.stdin, flush=True)
            wait_until(self.stored, "the first key")
            self.ctl("lease", "revoke", "7b")
            self.assertEqual(importing.communicate()[0], "imported 2 keys\n")
        self.assertEqual([record["lease"] for record in self.etcdctl_records()], [0x7b])

    def test_words_that_are_valid_base64_are_imported(self):
        for content in ('{"key":"user","value":"root"}', '{"key":"Zm9v","value":"plain text"}'):
            self.assertEqual(self.import_file(content), ("imported 1 key\n", ""))


if __name__ == "__main__":
    main()
