// Reads in slices: the scheduler alone, and a reader's core on the real store.

#include "actors/read/read_core.hpp"
#include "actors/read/read_scheduler.hpp"
#include "messages/proto/keys.pb.h"
#include "storage/engine/memory_engine.hpp"
#include "test/storage/engine_machine.hpp"
#include "test/support/auth_fixture.hpp"
#include "test/support/hand_clock.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

namespace troupe::read {
namespace {

constexpr int keys_per_slice = 20;
constexpr slice_limits short_slices{.slice_work = keys_per_slice * mvcc::scan_meter::work_per_key,
                                    .max_started = 6,
                                    .max_started_per_client = 4,
                                    .shared_bytes = 100'000,
                                    .max_queued_bytes = 100'000};

struct read_scheduler_test : testing::Test {
  read_scheduler_test() {
    meter.pause = [this] { scheduler.suspend(); };
  }

  /// Connections are numbered across clients. Returns the dropped calls.
  std::vector<call_id> add(flow_id flow, int keys, std::size_t key_bytes = 0) {
    return scheduler.add(flow, {.connection = flow.connection}, 0, [=, this] {
      const auto held = std::make_shared<std::shared_ptr<int>>(running);
      for (int i = 0; i < keys; ++i) {
        ++scanned[flow.connection];
        meter.add(key_bytes);
      }
      EXPECT_EQ(meter.keys, static_cast<std::uint64_t>(keys));
      ++finished[flow.connection];
    });
  }

  void run(int slices) {
    while (slices-- > 0)
      scheduler.run_slice();
  }

  /// Has one more owner for each read that has started and not ended.
  std::shared_ptr<int> running = std::make_shared<int>();
  std::map<std::uint64_t, int> scanned;
  std::map<std::uint64_t, int> finished;
  mvcc::scan_meter meter;
  read_scheduler scheduler{meter, short_slices};
};

TEST_F(read_scheduler_test, shares_work_by_client_and_then_by_connection) {
  for (const flow_id flow : {flow_id{1, 1}, {1, 1}, {1, 2}, {1, 3}, {2, 4}})
    add(flow, 100'000);
  run(60);
  EXPECT_EQ(scanned, (std::map<std::uint64_t, int>{{1, 200}, {2, 200}, {3, 200}, {4, 600}}));
}

TEST_F(read_scheduler_test, a_long_read_finishes_although_new_clients_keep_arriving) {
  add({1, 1}, 200);
  for (std::uint64_t client = 2; client < 16; ++client) {
    add({client, client}, keys_per_slice - 1);
    while (finished[client] == 0)
      run(1);
  }
  EXPECT_EQ(finished[1], 1);
}

TEST_F(read_scheduler_test, bounds_the_started_reads_and_finishes_all) {
  for (std::uint64_t i = 0; i < 30; ++i)
    add({i % 3, i}, 100);
  while (!scheduler.empty()) {
    run(1);
    ASSERT_LE(running.use_count() - 1, 6);
  }
  EXPECT_EQ(finished.size(), 30U);
}

TEST_F(read_scheduler_test, only_the_oldest_read_grows_beyond_the_shared_memory) {
  // An older read that keeps nothing, such as du, does not take that place.
  const auto endless = [this] {
    for (;;)
      meter.add(1000);
  };
  scheduler.add({9, 9}, {}, 0, endless, false);
  for (std::uint64_t i = 1; i <= 3; ++i)
    add({i, i}, 1000, 1000);
  run(50);
  add({4, 4}, 20, 1000);
  run(20);
  EXPECT_EQ(finished[4], 1) << "it holds less than its share";
  EXPECT_GT(scanned[1], 300);
  EXPECT_LE(scanned[2] + scanned[3], 120);
  run(600);
  EXPECT_EQ(finished.size(), 4U);
}

TEST_F(read_scheduler_test, a_full_queue_drops_a_read_of_the_heaviest_client) {
  for (int i = 0; i < 40; ++i)
    add({1, 1}, 1);
  for (int i = 0; i < 10; ++i)
    add({2, 2}, 1);
  for (std::uint64_t i = 0; add({2, 2 + (i % 5)}, 1).empty();)
    ++i;
  EXPECT_THAT(add({1, 1}, 1), testing::ElementsAre(call_id{.connection = 2}));
}

TEST_F(read_scheduler_test, cancel_unwinds_a_suspended_read) {
  add({1, 1}, 1000);
  run(1);
  EXPECT_EQ(running.use_count(), 2);
  scheduler.cancel({1, 1}, {.connection = 1});
  EXPECT_EQ(running.use_count(), 1);
  EXPECT_TRUE(scheduler.empty());
  EXPECT_TRUE(finished.empty());
}

TEST_F(read_scheduler_test, rethrows_the_exception_of_a_read) {
  scheduler.add({}, {}, 0, [] { throw std::runtime_error{"corrupt"}; });
  EXPECT_THROW(run(1), std::runtime_error);
}

template <class Request = etcdserverpb::RangeRequest>
read_call read_from_text(const std::string& text, rpc_method method = rpc_method::kv_range) {
  return {.method = method, .body = blob{test::parse<Request>(text).SerializeAsString()}};
}

struct fair_reads_test : testing::Test {
  fair_reads_test() {
    write_all();
    sliced.run_in_slices(short_slices);
  }

  void write_all() {
    ++index;
    for (int i = 0; i < 200; ++i)
      store.begin()->put("k" + std::to_string(1000 + i), std::to_string(index * i % 7), {}, false);
    store.commit({{1}, {index}});
  }

  /// Sends the call on a new connection of `host`.
  call_id send(read_call call, const std::string& host) {
    call.call.connection = ++port;
    call.metadata =
      std::make_shared<call_metadata>(call_metadata{.remote = host + ":" + std::to_string(port)});
    sliced.on(read_batch{{call}, {}, {}}, time, [](auto&& early) { EXPECT_TRUE(early.empty()); });
    return call.call;
  }

  /// Runs up to `slices` slices.
  void run(int slices) {
    while (slices-- > 0 && sliced.has_queued_reads())
      for (const auto& answer : sliced.run_slice()) {
        const auto text =
          answer.has_message ? std::string{answer.message.view()} : to_string(answer.error);
        EXPECT_TRUE(responses.emplace(answer.call, text).second) << "answered twice";
      }
  }

  std::string unsliced(const read_call& call) {
    std::string result;
    read_core{store, engine, {}}.on(read_batch{{call}, {}, {}}, time, [&](auto&& answers) {
      EXPECT_EQ(answers.at(0).error, errc::none);
      result = answers.at(0).message.view();
    });
    return result;
  }

  const std::string all = "key: 'k' range_end: 'l' ";
  const read_call small = read_from_text("key: 'k1000' range_end: 'k1010'");
  storage::memory_disk disk;
  storage::memory_engine engine{disk, "state"};
  mvcc::store store{engine};
  test::hand_clock time;
  read_core sliced{store, engine, {}};
  std::uint64_t index = 0;
  std::uint64_t port = 0;
  std::map<call_id, std::string> responses;
};

TEST_F(fair_reads_test, a_small_list_waits_for_at_most_one_slice_and_large_ones_finish) {
  for (const auto& heavy : {
         read_from_text(all),
         read_from_text(all + "sort_target: VALUE sort_order: DESCEND limit: 5"),
         read_from_text(all + "min_mod_revision: 190 keys_only: true"),
         read_from_text(all, rpc_method::kv_range_stream),
         read_from_text<etcdserverpb::TxnRequest>("success { request_range {" + all + "} }",
                                                  rpc_method::kv_txn),
         read_from_text<troupepb::ListRequest>("prefix: 'k'", rpc_method::keys_list),
         read_from_text<troupepb::UsageRequest>("prefix: 'k'", rpc_method::keys_usage),
       }) {
    responses.clear();
    std::vector<call_id> lists(8);
    for (auto& call : lists)
      call = send(heavy, "10.0.0.1");
    run(6);
    ASSERT_TRUE(responses.empty());
    for (int round = 0; round < 20; ++round) {
      const auto call = send(small, "10.0.0.2");
      run(2);
      ASSERT_EQ(responses[call], unsliced(small));
    }
    run(200);
    const auto expected = unsliced(heavy);
    for (const auto& call : lists)
      EXPECT_EQ(responses[call], expected);
  }
}

TEST_F(fair_reads_test, a_user_is_one_client_on_all_hosts) {
  auto heavy = read_from_text(all);
  heavy.sender = std::make_shared<caller>(caller{.user = "lister"});
  for (int host = 0; host < 20; ++host)
    send(heavy, "10.0.0." + std::to_string(host));
  const auto call = send(small, "10.0.0.1");
  run(2);
  EXPECT_EQ(responses[call], unsliced(small));
}

TEST_F(fair_reads_test, a_read_without_a_revision_survives_constant_compaction) {
  const auto range = "success { request_range {" + all + "sort_target: MOD limit: 1 } }";
  for (const auto& call : {
         read_from_text(all),
         read_from_text(all + "keys_only: true"),
         read_from_text(all, rpc_method::kv_range_stream),
         read_from_text<etcdserverpb::TxnRequest>(range + range + range, rpc_method::kv_txn),
         read_from_text<troupepb::ListRequest>("prefix: 'k'", rpc_method::keys_list),
       }) {
    const auto expected = unsliced(call);
    const auto id = send(call, "10.0.0.1");
    for (run(1); sliced.has_queued_reads(); run(2)) {
      write_all();
      store.compact(store.revision());
      store.commit({{1}, {++index}});
      store.remove_history(true);
    }
    EXPECT_TRUE(responses[id] == expected) << responses[id].substr(0, 20);
    store.remove_history(true);
    EXPECT_EQ(engine.floor(), store.compacted());
  }
}

TEST_F(fair_reads_test, only_the_deadline_of_a_client_ends_a_list_that_has_started) {
  auto list = read_from_text(all);
  const auto expected = unsliced(list);
  list.deadline = time.at + std::chrono::seconds{1};
  const auto patient = send(list, "10.0.0.1");
  list.has_client_deadline = true;
  const auto impatient = send(list, "10.0.0.1");
  run(4);
  time.at = list.deadline;
  run(100);
  EXPECT_EQ(responses[patient], expected);
  EXPECT_EQ(responses[impatient], to_string(errc::deadline_exceeded));
}

TEST_F(fair_reads_test, a_stream_that_is_cancelled_within_a_part_can_be_requested_again) {
  const auto stream = read_from_text(all, rpc_method::kv_range_stream);
  const auto call = send(stream, "10.0.0.1");
  run(2);
  sliced.on(read_stream_event{.call = call, .cancelled = true}, time.now());
  EXPECT_FALSE(sliced.has_queued_reads());
  --port;
  send(stream, "10.0.0.1");
  run(100);
  EXPECT_EQ(responses[call], unsliced(stream));
}

/// A reader on RocksDB, with 200 keys that share lease 7.
struct suspended_reads_test : testing::Test {
  static constexpr std::size_t memory_bytes = 8 << 20;

  suspended_reads_test() {
    for (int i = 0; i < 200; ++i)
      store.begin()->put("k" + std::to_string(1000 + i), std::string(3000, 'v'), {7}, false);
    store.commit({{1}, {1}});
    core.run_in_slices({.slice_work = short_slices.slice_work});
  }

  /// Suspends eight reads, each before a flush of 3 MB. Expects that RocksDB stays within its
  /// memory, and that each read then responds as it does without slices.
  void check(read_call call) {
    constexpr std::uint64_t reads = 8;
    std::vector<std::string> expected;
    for (std::uint64_t i = 1; i <= reads; ++i) {
      for (int put = 0; put < 500; ++put) {
        store.begin()->put("other", std::string(3000, 'v'), {}, false);
        store.put(storage::family::lease, std::to_string(put), std::string(3000, 'v'));
      }
      store.commit({{1}, store.applied().index + 1});
      call.call.connection = i;
      call.metadata =
        std::make_shared<call_metadata>(call_metadata{.remote = "10.0.0." + std::to_string(i)});
      read_core{store, engine, {}}.on(read_batch{{call}, {}, {}}, time, [&](auto&& answers) {
        expected.emplace_back(answers.at(0).message.view());
      });
      core.on(read_batch{{call}, {}, {}}, time, [](auto&&) {});
      ASSERT_TRUE(core.run_slice().empty());
      store.flush();
    }
    EXPECT_LE(engine.statistics().memory_bytes, memory_bytes);
    std::uint64_t answered = 0;
    while (core.has_queued_reads())
      for (const auto& answer : core.run_slice()) {
        ++answered;
        EXPECT_EQ(comparable(call, answer.message.view()),
                  comparable(call, expected.at(answer.call.connection - 1)));
      }
    EXPECT_EQ(answered, reads);
  }

  /// Hashes a response, without the database sizes of Keys.Usage, which change meanwhile.
  static std::size_t comparable(const read_call& call, std::string_view response) {
    std::string bytes{response};
    if (troupepb::UsageResponse usage;
        call.method == rpc_method::keys_usage && usage.ParseFromString(bytes)) {
      usage.clear_database();
      bytes = usage.SerializeAsString();
    }
    EXPECT_FALSE(bytes.empty());
    return std::hash<std::string>{}(bytes);
  }

  storage::rocksdb_machine machine;
  storage::rocksdb_engine engine{machine.path("state"), {.memory_bytes = memory_bytes}};
  /// Its range cache holds the keys, but not their values.
  mvcc::store store{engine, {.range_cache_bytes = 512 << 10}};
  test::hand_clock time;
  read_core core{store, engine, {}};
};

TEST_F(suspended_reads_test, a_list_of_cached_keys_keeps_no_memtable) {
  check(read_from_text("key: 'k' range_end: 'l' sort_target: VALUE"));
}

TEST_F(suspended_reads_test, a_list_from_the_engine_keeps_no_memtable) {
  check(read_from_text("key: 'k' range_end: 'l' revision: 200"));
}

TEST_F(suspended_reads_test, a_usage_scan_keeps_no_memtable) {
  check(read_from_text<troupepb::UsageRequest>("prefix: 'k'", rpc_method::keys_usage));
}

TEST_F(suspended_reads_test, a_listing_of_lease_keys_keeps_no_memtable) {
  check(
    read_from_text<etcdserverpb::LeaseTimeToLiveResponse>("ID: 7", rpc_method::lease_time_to_live));
}

} // namespace
} // namespace troupe::read
