#pragma once

#include "actors/read/read_core.hpp"
#include "messages/proto/rpc.pb.h"
#include "storage/engine/memory_engine.hpp"
#include "test/support/hand_clock.hpp"
#include "test/support/text_message.hpp"

#include <chrono>
#include <functional>
#include <gtest/gtest.h>
#include <string>
#include <vector>

namespace troupe::read {

struct read_core_test : testing::Test {
  void put(const std::string& key, const std::string& value, lease_id lease = {}) {
    auto txn = store.begin();
    txn->put(key, value, lease, false);
    txn.reset();
    commit();
  }

  void commit() {
    store.commit({{1}, {++index}});
  }

  /// Takes all history below the newest revision away.
  void compact() {
    store.compact(store.revision());
    commit();
    store.remove_history(true);
  }

  read_call get(const std::string& key, std::int64_t revision = 0,
                time_point deadline = time_point::max()) {
    etcdserverpb::RangeRequest request;
    request.set_key(key);
    request.set_revision(revision);
    return {
      {.stream = ++stream}, rpc_method::kv_range, blob{request.SerializeAsString()}, deadline};
  }

  /// Lets `between` happen after each portion.
  void read(std::vector<read_call> calls, const std::function<void()>& between = [] {}) {
    core.on(read_batch{std::move(calls), {.term = {4}}, {index}}, time,
            [&](std::vector<rpc_answer>&& answers) {
              portions.push_back(std::move(answers));
              between();
            });
  }

  std::vector<std::size_t> portion_sizes() const {
    std::vector<std::size_t> sizes;
    sizes.reserve(portions.size());
    for (const auto& portion : portions)
      sizes.push_back(portion.size());
    return sizes;
  }

  /// "value @revision" or the error of each answer, in order.
  std::vector<std::string> answers() const {
    std::vector<std::string> result;
    for (const auto& portion : portions)
      for (const auto& answer : portion) {
        etcdserverpb::RangeResponse response;
        EXPECT_TRUE(response.ParseFromString(std::string{answer.message.view()}));
        result.push_back(answer.error != errc::none
                           ? to_string(answer.error)
                           : response.kvs(0).value().substr(0, 5) + " @"
                               + std::to_string(response.header().revision()));
      }
    return result;
  }

  storage::memory_disk disk;
  storage::memory_engine engine{disk, "state"};
  mvcc::store store{engine};
  read_core core{store, engine, {.cluster = {9}, .member = {1}}};
  test::hand_clock time{std::chrono::hours{1}};
  time_point& now = time.at;
  std::uint64_t index = 0;
  std::int32_t stream = 0;
  std::vector<std::vector<rpc_answer>> portions;
};

inline read_call range_call(const std::string& request) {
  return {.body = blob{test::parse<etcdserverpb::RangeRequest>(request).SerializeAsString()}};
}

} // namespace troupe::read
