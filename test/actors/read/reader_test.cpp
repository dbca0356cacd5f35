// Readers beside each other.

#include "actors/read/reader.hpp"
#include "storage/engine/memory_engine.hpp"
#include "test/support/actor_fixture.hpp"
#include "test/support/hand_clock.hpp"
#include "test/support/recorder.hpp"

#include <gtest/gtest.h>

namespace troupe::read {
namespace {

struct reader_test : test::actor_fixture {
  reader_test() {
    own(edge.actor);
  }

  reader_actor spawn_reader() {
    const auto reader =
      own(system.spawn(reader_behavior, std::make_shared<reader_host>(
                                          read_core{store, engine, {.cluster = {9}, .member = {1}}},
                                          std::make_shared<test::hand_clock>())));
    send(reader, service::edge_joined{0, edge.actor});
    return reader;
  }

  storage::memory_disk disk;
  storage::memory_engine engine{disk, "state"};
  mvcc::store store{engine};
  test::recorder<rpc_answers> edge{system};
};

TEST_F(reader_test, long_list_is_answered_once_and_by_who_is_there_for_it) {
  auto txn = store.begin();
  for (const auto* key : {"a", "b", "c"})
    txn->put(key, "value", {}, false);
  txn.reset();
  store.commit({{1}, {1}});
  const auto first = spawn_reader();
  const auto second = spawn_reader();
  send(first, leave_long_reads{second, {.keys = 2}});
  run();
  etcdserverpb::RangeRequest all;
  all.set_key("a");
  all.set_range_end("z");
  send(first,
       read_batch{{{{.stream = 1}, rpc_method::kv_range, blob{all.SerializeAsString()}}}, {}, {1}});
  EXPECT_TRUE(step(first));
  EXPECT_TRUE(edge.all<rpc_answers>().empty());
  EXPECT_TRUE(step(second));
  run();
  ASSERT_EQ(edge.all<rpc_answers>().size(), 1u);
  etcdserverpb::RangeResponse response;
  const auto message = edge.all<rpc_answers>()[0].answers.at(0).message;
  ASSERT_TRUE(response.ParseFromString(std::string{message.view()}));
  EXPECT_EQ(response.kvs_size(), 3);
}

TEST_F(reader_test, takes_new_reads_between_the_slices_of_a_list) {
  for (int i = 100; i < 200; ++i)
    store.begin()->put(std::to_string(i), "value", {}, false);
  store.commit({{1}, {1}});
  const auto reader = spawn_reader();
  send(reader, slice_limits{.slice_work = 10'000});
  run();
  for (const std::uint64_t end : {200, 102}) {
    etcdserverpb::RangeRequest list;
    list.set_key("100");
    list.set_range_end(std::to_string(end));
    const read_call call{.call = {.connection = end}, .body = blob{list.SerializeAsString()}};
    send(reader, read_batch{{call}, {}, {1}});
    EXPECT_TRUE(step(reader));
  }
  run();
  ASSERT_EQ(edge.all<rpc_answers>().size(), 2U);
  EXPECT_EQ(edge.all<rpc_answers>()[0].answers.at(0).call.connection, 102U);
}

TEST_F(reader_test, cancels_a_usage_scan_at_the_reader_of_long_reads) {
  for (int i = 100; i < 200; ++i)
    store.begin()->put(std::to_string(i), "value", {}, false);
  store.commit({{1}, {1}});
  const auto first = spawn_reader();
  const auto second = spawn_reader();
  for (const auto& reader : {first, second})
    send(reader, slice_limits{.slice_work = 10'000});
  send(first, leave_long_reads{second});
  for (const int stream : {1, 2})
    send(first, read_batch{{read_call{{.stream = stream}, rpc_method::keys_usage}}, {}, {1}});
  send(first, read_stream_event{.call = {.stream = 1}, .cancelled = true});
  run();
  ASSERT_EQ(edge.all<rpc_answers>().size(), 1U);
  EXPECT_EQ(edge.all<rpc_answers>()[0].answers.at(0).call.stream, 2);
}

TEST_F(reader_test, cold_gets_are_spread_over_readers_and_do_not_delay_cached_ones) {
  read_batch gets;
  // The memory engine has two of three keys cached.
  for (const auto* key : {"a", "b", "c", "d", "e", "f"}) {
    store.begin()->put(key, "value", {}, false);
    etcdserverpb::RangeRequest get;
    get.set_key(key);
    gets.calls.push_back({{.stream = 1}, rpc_method::kv_range, blob{get.SerializeAsString()}});
  }
  store.commit({{1}, {1}});
  const std::vector readers{spawn_reader(), spawn_reader(), spawn_reader(), spawn_reader()};
  // Only the first reader has read from the disk.
  for (const int reader : {0, 3}) {
    send(readers[reader],
         leave_cold_reads{{readers[1], readers[2]}, [=] { return reader == 0 ? 64 : 8; }});
    send(readers[reader], gets);
    run();
  }
  std::vector<std::size_t> sizes;
  for (const auto& sent : edge.all<rpc_answers>()) {
    sizes.push_back(sent.answers.size());
    for (const auto& answer : sent.answers)
      EXPECT_NE(answer.message.view().find("value"), std::string_view::npos);
  }
  EXPECT_EQ(sizes, (std::vector<std::size_t>{4, 1, 1, 6}));
}

} // namespace
} // namespace troupe::read
