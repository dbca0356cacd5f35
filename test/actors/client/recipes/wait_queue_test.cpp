#include "actors/client/recipes/wait_queue.hpp"
#include "test/actors/client/recipes/recipe_fixture.hpp"

namespace troupe::clients {
namespace {

/// Every last callback destroys its operation.
class wait_queue_test : public recipe_fixture {
protected:
  void join() {
    running = wait_for_turn(client, "q", 0xab, "me", [this](const auto& status, const auto& held) {
      end(status);
      entry = held;
    });
  }

  void await_deletion(std::int64_t create_revision) {
    running = wait_for_deletion(client, "q/1", create_revision,
                                [this](const auto& status) { end(status); });
  }

  void observe() {
    running = observe_queue(
      client, "q",
      [this](const wire::range_response& first) {
        values.push_back(first.entries.empty() ? "none" : first.entries[0].value);
        if (values.back() == "stop")
          running.reset();
      },
      [this](const auto& status) { end(status); });
  }

  void end(const call_status& status) {
    running.reset();
    result = status.code;
  }

  static std::string pair(const std::string& key, int revision, const std::string& value = {}) {
    const auto number = std::to_string(revision);
    return "{ key: '" + key + "' value: '" + value + "' create_revision: " + number
           + " mod_revision: " + number + " } ";
  }

  static std::string range_of(const std::string& key, int revision) {
    return "responses { response_range { kvs " + pair(key, revision) + "} } ";
  }

  static std::string put(const std::string& key, int revision, const std::string& value) {
    return "events { kv " + pair(key, revision, value) + "} ";
  }

  static std::string deletion(const std::string& key, int revision) {
    return "events { type: DELETE kv " + pair(key, revision) + "} ";
  }

  /// Joins at revision 10 behind q/1, and waits for it from revision 11.
  void join_second() {
    join();
    respond<pb::TxnResponse>(call(),
                             header(10) + "succeeded: true responses {} " + range_of("q/1", 5));
    EXPECT_EQ(call().request<pb::TxnRequest>().success(0).request_range().max_create_revision(), 9);
    respond<pb::TxnResponse>(call(), header(11) + "succeeded: true " + range_of("q/1", 5));
  }

  /// Creates the watch of `key`, and sends a response on it.
  void notify(const std::string& key, const std::string& text) {
    for (const auto& watch : streams()) {
      if (watch->request<pb::WatchRequest>().create_request().key() != key)
        continue;
      if (created.insert(watch.get()).second)
        respond<pb::WatchResponse>(*watch, "created: true");
      respond<pb::WatchResponse>(*watch, text);
      return;
    }
    FAIL() << "no watch of " << key;
  }

  std::set<const fake::server_call*> created;
  std::optional<grpc_code> result;
  queue_entry entry;
  std::vector<std::string> values;
  operation_ptr running;
};

TEST_F(wait_queue_test, takes_empty_queue_with_one_call) {
  join();
  const auto put = call().request<pb::TxnRequest>().success(0).request_put();
  EXPECT_EQ(put.ShortDebugString(), R"(key: "q/ab" value: "me" lease: 171)");
  respond<pb::TxnResponse>(call(),
                           header(10) + "succeeded: true responses {} " + range_of("q/ab", 10));
  EXPECT_EQ(result, grpc_code::ok);
  EXPECT_EQ(entry.key, "q/ab");
  EXPECT_EQ(generated<pb::TxnRequest>(leave_queue(entry)).compare(0).create_revision(), 10);
  EXPECT_EQ(generated<pb::TxnRequest>(leave_queue(entry)).success(0).request_delete_range().key(),
            "q/ab");
}

TEST_F(wait_queue_test, repeated_join_keeps_its_place) {
  join();
  end_and_await_retry(call(), fake::broken_connection());
  respond<pb::TxnResponse>(call(), header(20) + range_of("q/ab", 10) + range_of("q/ab", 10));
  EXPECT_EQ(entry.create_revision, 10);
  EXPECT_EQ(entry.held_since, 20);
}

TEST_F(wait_queue_test, join_fails_without_lease) {
  join();
  end_and_await_retry(call(), {grpc_code::not_found, "etcdserver: requested lease not found"});
  EXPECT_EQ(result, grpc_code::not_found);
}

TEST_F(wait_queue_test, holds_only_when_all_predecessors_are_gone) {
  join_second();
  notify("q/1", deletion("q/1", 12));
  respond<pb::TxnResponse>(call(), header(12) + "succeeded: true " + range_of("q/0", 4));
  EXPECT_EQ(result, std::nullopt);
  notify("q/0", deletion("q/0", 13));
  respond<pb::TxnResponse>(call(), header(14) + "succeeded: true responses { response_range {} }");
  EXPECT_EQ(result, grpc_code::ok);
  EXPECT_EQ(entry.create_revision, 10);
  EXPECT_EQ(entry.held_since, 14);
  EXPECT_THAT(streams(), IsEmpty());
}

TEST_F(wait_queue_test, waiter_learns_of_its_own_deletion) {
  join_second();
  notify("q/ab", deletion("q/ab", 12));
  EXPECT_EQ(call().request<pb::TxnRequest>().compare(0).create_revision(), 10);
  respond<pb::TxnResponse>(call(), header(12));
  EXPECT_EQ(result, grpc_code::not_found);
}

TEST_F(wait_queue_test, waiter_reads_again_after_compaction) {
  join_second();
  notify("q/1", "canceled: true compact_revision: 30");
  await_attempt();
  respond<pb::TxnResponse>(call(), header(31) + "succeeded: true responses { response_range {} }");
  EXPECT_EQ(entry.held_since, 31);
}

TEST_F(wait_queue_test, waiter_ends_on_refused_stream) {
  join_second();
  streams().at(0)->end({grpc_code::permission_denied, "denied"});
  EXPECT_THAT(streams(), IsEmpty());
  EXPECT_EQ(result, grpc_code::permission_denied);
}

TEST_F(wait_queue_test, missing_or_recreated_key_counts_as_deleted) {
  for (const auto& pairs : {std::string{}, "kvs " + pair("q/1", 6)}) {
    result.reset();
    await_deletion(5);
    respond<pb::RangeResponse>(call(), header(10) + pairs);
    EXPECT_EQ(result, grpc_code::ok);
  }
}

TEST_F(wait_queue_test, only_deletion_after_the_read_counts) {
  await_deletion(0);
  respond<pb::RangeResponse>(call(), header(10) + "kvs " + pair("q/1", 10));
  notify("q/1", deletion("q/1", 10));
  EXPECT_EQ(result, std::nullopt);
  notify("q/1", deletion("q/1", 11) + deletion("q/1", 13));
  EXPECT_EQ(result, grpc_code::ok);
}

TEST_F(wait_queue_test, finds_deletion_that_compaction_has_hidden) {
  await_deletion(0);
  respond<pb::RangeResponse>(call(), header(10) + "kvs " + pair("q/1", 5));
  notify("q/1", "canceled: true compact_revision: 30");
  await_attempt();
  respond<pb::RangeResponse>(call(), header(30) + "kvs " + pair("q/1", 20));
  EXPECT_EQ(result, grpc_code::ok);
}

TEST_F(wait_queue_test, observer_follows_first_entry_and_its_value) {
  observe();
  respond<pb::RangeResponse>(call(), header(10));
  notify("q/", put("q/1", 11, "one") + put("q/2", 12, "two") + put("q/1", 13, "uno"));
  notify("q/", deletion("q/1", 14) + put("q/1", 15, "again"));
  respond<pb::RangeResponse>(call(), header(15) + "kvs " + pair("q/2", 12, "two"));
  notify("q/", deletion("q/1", 16));
  notify("q/", deletion("q/2", 17));
  respond<pb::RangeResponse>(call(), header(17));
  EXPECT_THAT(values, ElementsAre("none", "one", "uno", "two", "none"));
}

TEST_F(wait_queue_test, observer_repeats_nothing_after_compaction_and_ends_on_denial) {
  observe();
  for (const auto* cancel : {"compact_revision: 30", "cancel_reason: 'denied'"}) {
    respond<pb::RangeResponse>(call(), header(30) + "kvs " + pair("q/1", 5, "one"));
    notify("q/", std::string{"canceled: true "} + cancel);
    await_attempt();
  }
  end_and_await_retry(call(), {grpc_code::permission_denied, "denied"});
  EXPECT_THAT(values, ElementsAre("one"));
  EXPECT_EQ(result, grpc_code::permission_denied);
}

TEST_F(wait_queue_test, handler_may_destroy_observer_within_a_response) {
  observe();
  respond<pb::RangeResponse>(call(), header(10));
  notify("q/", put("q/1", 11, "stop") + put("q/1", 12, "more"));
  EXPECT_THAT(values, ElementsAre("none", "stop"));
  EXPECT_THAT(streams(), IsEmpty());
}

} // namespace
} // namespace troupe::clients
