// The times and authors of revisions: their format, and the queries that read them.

#include "messages/stamp.hpp"
#include "storage/engine/memory_engine.hpp"
#include "storage/mvcc/record.hpp"
#include "storage/mvcc/store.hpp"
#include "storage/requests/change_log.hpp"
#include "storage/storage_error.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::stamp_tests {
namespace {

using namespace std::string_literals;
using testing::HasSubstr;

TEST(stamp_format, has_fixed_bytes_in_commands_versions_and_events) {
  const auto bytes = encode_stamp(300, stamp::cause::revocation, "al", "10.0.0.7:4711");
  ASSERT_EQ(bytes, "\xac\x02\x05\x0a\0\0\x07"
                   "al"s);
  EXPECT_EQ(encode_with_stamp(bytes, blob{"\x01put"s}).view(), "\x13\x09" + bytes + "\x01put");
  std::string record;
  mvcc::encode_version({7, 7, 1, {}}, "v", record, bytes);
  EXPECT_EQ(record, "\0\x09"s + bytes + "\x07\0\x01\0v"s);
  EXPECT_EQ(mvcc::stamp_of_version(record), bytes);
  mvcc::key_head head;
  EXPECT_EQ(record.substr(mvcc::decode_head(record, head)), "v");
  EXPECT_THROW(mvcc::decode_head(record.substr(0, 5), head), storage::storage_error);
  mvcc::encode_event({mvcc::event_record::type::deletion, "k", {}, bytes}, record);
  EXPECT_EQ(record, "\x0a\x09" + bytes + "k");
  EXPECT_EQ(mvcc::decode_event(record).stamp, bytes);
  EXPECT_THROW(mvcc::decode_event(record.substr(0, 5)), storage::storage_error);
}

TEST(stamp_format, keeps_each_kind_of_address_and_cuts_a_long_name) {
  for (const auto& [remote, address] :
       std::map<std::string, std::string>{{"10.0.0.7:1", "10.0.0.7"},
                                          {"[fe80::1%eth0]:1", "fe80::1"},
                                          {"unix", "unix"},
                                          {"embedded", "embedded"},
                                          {"", ""}})
    EXPECT_EQ(decode_stamp(encode_stamp(5, {}, std::string(300, '\0'), remote)),
              (stamp{5, {}, std::string(256, '\0'), address}));
  for (const auto& malformed : {""s, "\x01"s, "\x01\x03"s, "\x01\x04\x0a"s, "\x01\x14"s})
    EXPECT_EQ(decode_stamp(malformed), std::nullopt);
}

struct stamped_store : testing::Test {
  static constexpr std::int64_t second = 1000;
  static constexpr std::int64_t year = second * 86'400 * 365;
  static constexpr std::int64_t start = 57 * year;

  /// Puts a key at each time after `start`, from revision 2 on. None: without a stamp.
  void write(const std::vector<std::optional<std::int64_t>>& times, const std::string& key = "k") {
    for (const auto& time : times) {
      store.set_stamp(time ? encode_stamp(start + *time, {}, "alice") : "");
      store.begin()->put(key, "v", {}, false);
    }
    commit();
  }

  void commit() {
    store.commit({{1}, store.applied().index + 1});
  }

  /// Returns the revision, or the problem.
  std::string at(std::int64_t time) {
    troupepb::FindRevisionRequest request;
    request.set_time_ms(start + time);
    request.set_now_ms(start + (100 * second));
    const auto found = read::find_revision(*store.pin(), request, meter);
    return found.revision() != 0 ? std::to_string(found.revision()) : found.problem();
  }

  storage::memory_disk disk;
  storage::memory_engine engine{disk, "state"};
  mvcc::store store{engine};
  mvcc::scan_meter meter;
};

TEST_F(stamped_store, a_time_selects_the_last_revision_up_to_it) {
  write({10 * second, 20 * second, (20 * second) - 5, 30 * second});
  EXPECT_THAT(at(second), HasSubstr("no earlier change"));
  EXPECT_EQ(at(10 * second), "2");
  EXPECT_EQ(at((20 * second) - 1), "2") << "members stamp concurrent writes in any order";
  EXPECT_EQ(at(25 * second), "4");
  EXPECT_EQ(at(90 * second), "5");
}

TEST_F(stamped_store, a_time_next_to_a_revision_without_a_stamp_is_refused) {
  write({10 * second, {}, 30 * second});
  EXPECT_THAT(at(20 * second), HasSubstr("revision 3 is unknown"));
  EXPECT_EQ(at(30 * second), "4");
}

TEST_F(stamped_store, a_clock_that_is_a_year_off_gives_the_right_revision_or_none) {
  // Revision N was made at N * 10 seconds. Each digit in base 3 says what its clock showed.
  for (int clocks = 0; clocks < 81; ++clocks) {
    store.set_stamp(encode_stamp(start, {}));
    store.begin()->put("k", "v", {}, false);
    const auto first = store.revision();
    store.compact(first);
    std::vector<std::optional<std::int64_t>> times;
    for (int i = 1, rest = clocks; i <= 4; ++i, rest /= 3)
      times.emplace_back((i * 10 * second) + (((rest % 3) - 1) * year));
    write(times);
    for (int i = 0; i <= 4; ++i)
      EXPECT_THAT(at(((i * 10) + 5) * second),
                  testing::AnyOf(std::to_string(first + i), HasSubstr("a clock was wrong")))
        << clocks;
  }
}

TEST_F(stamped_store, a_refusal_names_the_revision_that_was_ahead) {
  write({second, year, 2 * second, 3 * second});
  EXPECT_THAT(at(50 * second), HasSubstr("revision 3 "));
}

TEST_F(stamped_store, a_live_key_keeps_its_author_through_a_compaction) {
  write({1, 2}, "old");
  write({3});
  store.compact(4);
  commit();
  troupepb::AuthorsRequest request;
  request.set_key("old");
  request.add_revisions(3);
  const auto found = read::read_authors(*store.pin(), true, request, meter).authors(0);
  EXPECT_EQ(found.name(), "alice");
  EXPECT_EQ(found.time_ms(), start + 2);
  EXPECT_EQ(read::read_authors(*store.pin(), false, request, meter).authors(0).name(), "");
}

TEST_F(stamped_store, the_log_continues_inside_a_large_revision) {
  constexpr int keys = 3000;
  store.set_stamp(encode_stamp(start, {}, "alice"));
  {
    const auto txn = store.begin();
    for (int i = 0; i < keys; ++i)
      txn->put(std::to_string(i) + std::string(1000, 'k'), "", {}, false);
  }
  store.compact(2);
  commit();
  troupepb::LogRequest request;
  request.set_range_end("\0"s);
  const auth::range_set all{std::vector<mvcc::key_range>(1)};
  int changes = 0;
  for (request.set_start_revision(1); request.start_revision() != 0;) {
    const auto page = read::read_change_log(*store.pin(), all, true, request, meter);
    ASSERT_EQ(page.entries_size(), 1);
    EXPECT_EQ(page.entries(0).author().name(), "alice");
    EXPECT_LT(page.entries(0).changes_size(), keys / 2);
    ASSERT_LE(changes += page.entries(0).changes_size(), keys);
    request.set_start_revision(page.next_revision());
    request.set_skip(page.next_skip());
  }
  EXPECT_EQ(changes, keys);
}

TEST_F(stamped_store, a_later_change_from_well_before_the_time_is_a_clock_error) {
  write({10 * second, 30 * second, 15 * second});
  EXPECT_THAT(at(20 * second), HasSubstr("revision 3 has a later time"));
}

TEST_F(stamped_store, a_search_pauses_between_events_and_names_the_first_later_revision) {
  write({10 * second, 20 * second, 30 * second});
  int pauses = 0;
  meter.pause_at = 1;
  meter.pause = [&] { meter.pause_at = meter.work() + (++pauses); };
  troupepb::FindRevisionRequest request;
  request.set_time_ms(start + (25 * second));
  EXPECT_EQ(read::find_revision(*store.pin(), request, meter).first_later_revision(), 4);
  EXPECT_EQ(pauses, 3);
}

TEST_F(stamped_store, the_log_shows_readable_keys_in_its_range_and_authors_only_if_allowed) {
  store.set_stamp(encode_stamp(start, stamp::cause::expiry, "alice", "10.0.0.7:1"));
  for (const auto* key : {"a", "b", "c", "b", "b"})
    store.begin()->put(key, "v", {}, false);
  commit();
  troupepb::LogRequest request;
  request.set_key("b");
  request.set_range_end("\0"s);
  request.set_end_revision(5);
  const auth::range_set readable{std::vector<mvcc::key_range>{{"a", "c"}}};
  for (const bool allowed : {true, false}) {
    const auto page = read::read_change_log(*store.pin(), readable, allowed, request, meter);
    ASSERT_EQ(page.entries_size(), 2);
    EXPECT_EQ(page.entries(1).revision(), 5);
    EXPECT_EQ(page.entries(1).changes(0).key(), "b");
    EXPECT_EQ(page.entries(1).changes(0).type(), troupepb::LogChange::UPDATE);
    EXPECT_EQ(page.entries(1).author().cause(), troupepb::Author::LEASE_EXPIRED);
    EXPECT_EQ(page.compact_revision(), -1);
    EXPECT_EQ(page.entries(1).author().address(), allowed ? "10.0.0.7" : "");
    EXPECT_EQ(page.shows_authors(), allowed);
  }
  EXPECT_EQ(meter.keys, 8U);
  request.set_start_revision(6);
  EXPECT_EQ(read::read_change_log(*store.pin(), readable, true, request, meter).entries_size(), 0);
}

TEST_F(stamped_store, a_change_may_be_up_to_a_minute_in_the_future) {
  write({second, 160 * second});
  EXPECT_EQ(at(50 * second), "2");
  write({(160 * second) + 1});
  EXPECT_THAT(at(160 * second), HasSubstr("a clock was wrong"));
}

TEST_F(stamped_store, authors_count_toward_the_size_of_a_page) {
  store.set_stamp(encode_stamp(start, {}, std::string(stamp::max_name_bytes, 'n')));
  for (int i = 0; i < 4100; ++i)
    store.begin()->put("k", "", {}, false);
  commit();
  troupepb::LogRequest request;
  request.set_key("k");
  const auth::range_set all{std::vector<mvcc::key_range>(1)};
  EXPECT_NE(read::read_change_log(*store.pin(), all, true, request, meter).next_revision(), 0);
}

} // namespace
} // namespace troupe::stamp_tests
