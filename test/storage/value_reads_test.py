"""After a restart, calls that return no values read at most 5 % of the bytes of the values that they pass."""

from storage_case import StorageCase, key_of, main, value_of, wait_until

from auth_client import Caller

KEYS = 300
VALUE_BYTES = 20_000
ALL = {"key": b"key/", "range_end": b"key0"}
LEASE = 7


def each_key(method, **fields):
    return lambda caller: [caller.call(method, key=key_of(number), **fields) for number in range(KEYS)]


class ValueReads(StorageCase):
    def setUp(self):
        super().setUp()
        self.server = self.make_server()
        self.start(self.server)
        self.server.wait_for_feature_level()
        with Caller(self.server) as caller:
            caller.call("Lease/LeaseGrant", ID=LEASE, TTL=3600)
            for number in [*range(KEYS), 0, 1, 2]:
                self.revision = caller.call("KV/Put", key=key_of(number), value=value_of(number, VALUE_BYTES),
                                            lease=LEASE).header.revision

    def share_read_by(self, action):
        """Returns the action's result too."""
        self.stop(self.server)
        self.start(self.server)
        with Caller(self.server) as caller:
            before = self.server.read_bytes()
            result = action(caller)
            return (self.server.read_bytes() - before) / (KEYS * VALUE_BYTES), result

    def cheaply(self, action):
        share, result = self.share_read_by(action)
        self.assertLess(share, 0.05)
        return result

    def range(self, **fields):
        return self.cheaply(lambda caller: caller.call("KV/Range", **ALL, **fields))

    def test_the_count_includes_values_that_are_read(self):
        self.assertGreater(self.share_read_by(lambda caller: caller.call("KV/Range", **ALL, limit=KEYS // 2))[0], 0.45)

    def test_counts_and_key_lists(self):
        for revision in 0, self.revision - 3:
            self.assertEqual(self.range(count_only=True, revision=revision).count, KEYS)
            self.assertEqual(len(self.range(keys_only=True, revision=revision).kvs), KEYS)
        self.assertEqual(self.range(keys_only=True, sort_target="MOD", sort_order="DESCEND").kvs[0].key, key_of(2))
        self.assertEqual({each.count for each in self.cheaply(each_key("KV/Range", keys_only=True))}, {1})
        streamed = self.cheaply(lambda caller: caller.call("KV/RangeStream", **ALL, keys_only=True))
        self.assertEqual(len(streamed.range_response.kvs), KEYS)

    def test_comparisons_of_revisions(self):
        def compare(caller, writes, **keys):
            return caller.call("KV/Txn", compare=[{"target": "MOD", "result": "GREATER", "mod_revision": 0, **keys}],
                               success=writes).succeeded

        def check(writes):
            self.assertTrue(self.cheaply(lambda caller: compare(caller, writes, **ALL)))
            each = self.cheaply(lambda caller: [compare(caller, writes, key=key_of(n)) for n in range(KEYS)])
            self.assertTrue(all(each))

        check([])
        check([{"request_put": {"key": b"other"}}])

    def test_sizes_quotas_and_the_hash(self):
        def measure_quota(caller):
            caller.call("Keys/SetQuota", quota={"prefix": b"key/", "max_keys": 2 * KEYS})
            return wait_until(lambda: [each.keys for each in caller.call("Keys/ListQuotas").folders if each.keys],
                              "the quota's scan")

        live_bytes = KEYS * (len(key_of(0)) + VALUE_BYTES)
        self.assertEqual(self.cheaply(lambda caller: caller.call("Keys/Usage")).total.live_bytes, live_bytes)
        listed = self.cheaply(lambda caller: caller.call("Keys/List", prefix=b"key/")).entries
        self.assertEqual({each.value_size for each in listed}, {VALUE_BYTES})
        self.cheaply(lambda caller: caller.call("Maintenance/HashKV"))
        self.assertEqual(self.server.metric("troupe_store_damage_found_total"), 0)
        self.assertEqual(self.cheaply(measure_quota), [KEYS])

    def test_puts(self):
        self.cheaply(each_key("KV/Put", value=b"new", ignore_lease=True))
        self.assertEqual({kv.lease for kv in self.range().kvs}, {LEASE})

    def test_a_delete(self):
        self.assertEqual(self.cheaply(lambda caller: caller.call("KV/DeleteRange", **ALL)).deleted, KEYS)

    def test_a_revocation(self):
        self.cheaply(lambda caller: caller.call("Lease/LeaseRevoke", ID=LEASE))
        self.assertEqual(self.range(count_only=True).count, 0)


if __name__ == "__main__":
    main()
