#include "storage/engine/memory_engine.hpp"
#include "storage/mvcc/scan_cache.hpp"
#include "storage/requests/kv_apply.hpp"
#include "test/support/forwarding_engine.hpp"
#include "test/support/text_message.hpp"

#include <gtest/gtest.h>
#include <random>

namespace troupe::mvcc {
namespace {

TEST(scan_cache, shows_what_a_scan_shows_for_any_range_stop_and_size) {
  for (unsigned seed = 0; seed < 200; ++seed) {
    std::mt19937 random{seed};
    const auto draw_key = [&] {
      return static_cast<char>('a' + random() % 20) + std::string(random() % 3, '\0');
    };
    std::map<std::int64_t, std::map<std::string, std::string>> by_revision;
    for (int i = 0; i < 30; ++i)
      by_revision[i % 2][draw_key()] = std::to_string(i);
    scan_cache cache{
      {.uncached_scans = 0, .bytes = std::size_t{256} << (seed % 10), .value_bytes = seed % 3}};
    for (int i = 0; i < 60; ++i) {
      const auto scan = [&](const key_range& part, const scan_cache::visitor& show) {
        for (const auto& [key, value] : by_revision[i % 2])
          if (part.contains(key) && !show({key, value, 1, 2, 3, {4}}))
            break;
        return errc::none;
      };
      const key_range range{draw_key(),
                            random() % 5 == 0 ? std::nullopt : std::optional{draw_key()}};
      const auto limit = 1 + random() % 10;
      const auto into = [limit](std::vector<std::uint64_t>& hashes) {
        return [limit, &hashes](const key_value_view& kv) {
          hashes.push_back(hash_of(kv));
          return hashes.size() < limit;
        };
      };
      std::vector<std::uint64_t> expected;
      std::vector<std::uint64_t> shown;
      scan(range, into(expected));
      ASSERT_EQ(cache.visit(range, i % 2, into(shown), scan), errc::none);
      ASSERT_EQ(shown, expected) << "seed " << seed;
    }
  }
}

TEST(scan_cache, reads_only_a_large_value_again) {
  scan_cache cache{{.uncached_scans = 0, .bytes = 5000}};
  const std::string large(5000, 'v');
  std::vector<key_range> scanned;
  const auto scan = [&](const key_range& part, const scan_cache::visitor& show) {
    scanned.push_back(part);
    show({.key = "b", .value = large});
    return errc::none;
  };
  const auto take = [](const key_value_view&) { return true; };
  for (int i = 0; i < 2; ++i)
    cache.visit({"a", "z"}, 1, take, scan);
  EXPECT_EQ(scanned, (std::vector{key_range{"a", "z"}, key_range::of("b", "")}));
}

TEST(scan_cache, does_not_cache_a_failed_scan) {
  scan_cache cache{{.uncached_scans = 0}};
  const auto fail = [](const auto&, const auto&) { return errc::compacted; };
  for (int i = 0; i < 2; ++i)
    EXPECT_EQ(cache.visit({"a", "z"}, 1, {}, fail), errc::compacted);
}

/// Counts the scans of `data` whose range has the key "m".
class scan_counting_engine final : public test::forwarding_engine, storage::read_view {
public:
  explicit scan_counting_engine(storage::engine& real)
      : forwarding_engine(real), view_(real.latest()) {}

  const storage::read_view& latest() const override {
    return *this;
  }

  mutable std::size_t scans = 0;

private:
  found visit_versions(std::string_view begin, std::optional<std::string_view> end, std::int64_t at,
                       const shower& show) const override {
    scans += begin <= "m" && (!end || *end > "m") ? 1U : 0U;
    return view_.visit_versions(begin, end, at, show);
  }

  found get_version(std::string_view key, std::int64_t at, std::string& value) const override {
    return view_.get_version(key, at, value);
  }

  std::optional<found> get_cached_version(std::string_view, std::int64_t, std::size_t,
                                          std::string&) const override {
    return std::nullopt;
  }

  void visit_all_versions(const version_visitor& visitor) const override {
    view_.visit_all_versions(visitor);
  }

  bool get(storage::family where, std::string_view key, std::string& value) const override {
    return view_.get(where, key, value);
  }

  void visit(storage::family where, std::string_view begin, std::optional<std::string_view> end,
             const shower& show) const override {
    view_.visit(where, begin, end, show);
  }

  std::unique_ptr<walker> walk(storage::family where) const override {
    return view_.walk(where);
  }

  const storage::read_view& view_;
};

TEST(scan_cache, bounds_how_often_a_transaction_scans_a_deleted_key) {
  struct : apply::state_view {
    bool lease_exists(lease_id) const override {
      return false;
    }
  } no_leases;
  storage::memory_disk disk;
  storage::memory_engine real{disk, "state"};
  scan_counting_engine engine{real};
  store kv{engine};
  for (const auto* key : {"m", "n"})
    kv.begin()->put(key, "v", {}, false);
  kv.begin()->delete_range(key_range::of("m", ""));
  kv.commit({{1}, {1}});

  std::string reads;
  std::string deletes;
  for (int i = 100; i < 130; ++i) {
    const auto range = "key: 'a' range_end: 'z" + std::to_string(i) + "'";
    reads += "compare { result: GREATER " + range + " } success { request_range { " + range
             + " } } success { request_range { count_only: true " + range + " } }";
    deletes += "success { request_delete_range { " + range + " } }";
  }
  for (const bool writes : {false, true}) {
    const auto request =
      test::parse<etcdserverpb::TxnRequest>(writes ? reads + deletes + reads : reads);
    etcdserverpb::TxnResponse response;
    read::answer_room room;
    engine.scans = 0;
    ASSERT_EQ(writes ? apply::apply(*kv.begin(), request, response, no_leases, room)
                     : apply::evaluate(*kv.snapshot()->with_scan_cache(), request, response, room),
              errc::none);
    ASSERT_TRUE(response.succeeded());
    EXPECT_EQ(response.responses().rbegin()->response_range().count(), writes ? 0 : 1);
    EXPECT_EQ(engine.scans, scan_cache_limits{}.uncached_scans + 1);
  }
}

} // namespace
} // namespace troupe::mvcc
