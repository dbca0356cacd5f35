"""A data directory that was written with one memtable opens with the other.

Usage: memtable_switch_test.py TROUPE TROUPECTL
"""

from storage_case import API, StorageCase, key_of, main, value_of

FLAG = "--skiplist-memtable"


class MemtableSwitch(StorageCase):
    def read(self, client, revision):
        request = API.RangeRequest(key=key_of(0), range_end=key_of(100), revision=revision)
        return [kv.value for kv in self.call(client, "KV/Range", request, API.RangeResponse).kvs]

    def memtable_of_data(self, server):
        """The memtable that RocksDB records for the `data` column family."""
        newest = max((server.data_dir / "state").glob("OPTIONS-*[0-9]"))
        section = newest.read_text().partition('[CFOptions "data"]')[2]
        return section.partition("memtable_factory=")[2].splitlines()[0]

    def test_history_survives_switches_after_clean_stops_and_kills(self):
        server = self.make_server()
        history = {}
        for turn, (skiplist, kill) in enumerate([(0, 0), (1, 0), (0, 1), (1, 1), (0, 0)]):
            server.arguments = [FLAG] if skiplist else []
            client = self.start(server)
            self.assertEqual("SkipListFactory" in self.memtable_of_data(server), bool(skiplist))
            values = [value_of(100 * turn + n, 200) for n in range(50)]
            for n, value in enumerate(values):
                revision = self.put(client, key_of(n), value)
            history[revision] = values
            for revision, expected in history.items():
                self.assertEqual(self.read(client, revision), expected)
            if kill:
                server.kill()
            else:
                self.stop(server)


if __name__ == "__main__":
    main()
