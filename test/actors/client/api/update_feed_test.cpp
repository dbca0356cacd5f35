#include "actors/client/api/cache_state.hpp"
#include "actors/client/api/update_feed.hpp"
#include "test/support/fake_transport.hpp"
#include "test/support/text_message.hpp"

#include <gtest/gtest.h>

namespace troupe::clients {

namespace {

using namespace std::chrono_literals;

class feed : public testing::Test {
protected:
  template <class Request>
  void subscribe(const Request& request) {
    source = start_feed({*cluster.client, 10s}, request,
                        {.on_started = [this] { started = true; },
                         .on_update = [this](kv::changes&& next) { updates.push_back(next); },
                         .on_end =
                           [this](const kv::error& reason) {
                             end = reason;
                             source.reset();
                           }});
    cluster.loop->run();
  }

  fake::server_call& watch() {
    return *cluster.members[0]->streams.back();
  }

  fake::server_call& read() {
    return *cluster.members[0]->calls.back();
  }

  void respond(fake::server_call& call, const google::protobuf::MessageLite& response) {
    call.respond(response);
    cluster.loop->run();
  }

  void create_watch() {
    pb::WatchResponse response;
    response.mutable_header()->set_revision(1);
    response.set_created(true);
    respond(watch(), response);
  }

  void send_event(std::int64_t revision, std::size_t bytes = 1) {
    pb::WatchResponse response;
    auto& pair = *response.add_events()->mutable_kv();
    pair.set_mod_revision(revision);
    pair.set_value(std::string(bytes, 'v'));
    respond(watch(), response);
  }

  void compact_watch() {
    pb::WatchResponse response;
    response.set_canceled(true);
    response.set_compact_revision(50);
    respond(watch(), response);
  }

  void send_page(std::int64_t revision, const std::string& key, bool more) {
    pb::RangeResponse page;
    page.mutable_header()->set_revision(revision);
    page.add_kvs()->set_key(key);
    page.mutable_kvs(0)->set_version(1);
    page.set_more(more);
    respond(read(), page);
  }

  void acknowledge() {
    source->acknowledge();
    cluster.loop->run();
  }

  fake::scripted_cluster cluster;
  feed_ptr source;
  bool started = false;
  std::vector<kv::changes> updates;
  std::optional<kv::error> end;
};

TEST_F(feed, merges_events_and_then_pauses_the_watch) {
  subscribe(kv::watch{"key"});
  create_watch();
  for (std::int64_t revision = 2; revision <= 6; ++revision)
    send_event(revision, 400'000);
  EXPECT_EQ(updates.size(), 1);
  EXPECT_TRUE(watch().paused);
  acknowledge();
  EXPECT_FALSE(watch().paused);
  EXPECT_EQ(updates.at(1).events.size(), 3);
  acknowledge();
  EXPECT_EQ(updates.at(2).revision, 6);
}

TEST_F(feed, delivers_buffered_events_before_the_end) {
  subscribe(kv::watch{"key"});
  create_watch();
  send_event(2);
  send_event(3);
  compact_watch();
  EXPECT_FALSE(end);
  acknowledge();
  EXPECT_EQ(updates.at(1).revision, 3);
  EXPECT_EQ(end.value().code(), kv::error_code::compacted);
}

TEST_F(feed, names_the_cause_if_it_cannot_start) {
  cluster.members[0]->disconnect();
  subscribe(kv::watch{"key"});
  cluster.loop->advance(10s);
  EXPECT_FALSE(started);
  EXPECT_STREQ(end.value().what(), "no endpoint is reachable: connection refused");
}

TEST_F(feed, refuses_an_empty_key_and_a_negative_revision) {
  for (const auto& request : {kv::watch{""}, kv::watch{"key", -1}}) {
    end.reset();
    subscribe(request);
    EXPECT_EQ(end.value().code(), kv::error_code::invalid_argument);
  }
  EXPECT_TRUE(cluster.members[0]->streams.empty());
}

TEST_F(feed, asks_for_progress_while_it_is_quiet) {
  subscribe(kv::watch{"key"});
  create_watch();
  cluster.loop->advance(1min);
  pb::StatusResponse status;
  status.set_version("3.6.0");
  respond(read(), status);
  EXPECT_TRUE(watch().request<pb::WatchRequest>(1).has_progress_request());
}

TEST_F(feed, follow_starts_again_after_a_compaction) {
  subscribe(kv::follow{kv::prefix("k")});
  send_page(10, "k-stale", true);
  read().fail(errc::compacted);
  cluster.loop->run();
  EXPECT_EQ(read().request<pb::RangeRequest>().revision(), 0);
  send_page(20, "k1", true);
  send_page(21, "k2", false);
  ASSERT_EQ(updates.size(), 1);
  EXPECT_EQ(updates[0].events.size(), 2);
  EXPECT_EQ(watch().request<pb::WatchRequest>().create_request().start_revision(), 21);

  create_watch();
  send_event(22);
  compact_watch();
  cluster.loop->advance(11s); // The read times out and is repeated.
  send_page(60, "k3", false);
  acknowledge();
  ASSERT_EQ(updates.size(), 2);
  EXPECT_TRUE(updates[1].reset);
  EXPECT_EQ(updates[1].events.size(), 1);
  EXPECT_EQ(updates[1].revision, 60);
  EXPECT_FALSE(end);
}

TEST_F(feed, follow_reads_again_if_the_history_differs_after_a_reconnect) {
  const auto reconnect = [&] {
    subscribe(kv::follow{kv::prefix("k")});
    send_page(10, "k1", false);
    create_watch();
    watch().end(fake::broken_connection());
    cluster.loop->advance(1s);
    create_watch();
    EXPECT_TRUE(watch().paused);
    EXPECT_EQ(read().request<pb::RangeRequest>().revision(), 10);
  };
  const auto reads_again = [&] {
    cluster.loop->run();
    return watch().canceled && read().is_open();
  };
  reconnect();
  send_page(12, "k1", false);
  EXPECT_FALSE(reads_again() || watch().paused);
  watch().end({grpc_code::failed_precondition, "relay: the upstream cluster was restored"});
  EXPECT_TRUE(reads_again());

  reconnect();
  read().fail(errc::future_revision);
  EXPECT_TRUE(reads_again());
  for (const auto* text : {"", "kvs { key: 'k1' version: 1 value: 'other' }",
                           "header { cluster_id: 2 } kvs { key: 'k1' version: 1 }"}) {
    reconnect();
    respond(read(), test::parse<pb::RangeResponse>(text));
    EXPECT_TRUE(reads_again()) << text;
  }
  EXPECT_FALSE(end);
}

TEST_F(feed, cache_keeps_its_keys_until_it_has_reloaded_them_after_a_compaction) {
  const auto keys = kv::prefix("k");
  cache_state cached{keys, {}};
  subscribe(
    cache_follow{keys, 1000, [&](kv::changes&& next) { return cached.apply(std::move(next)); }});
  send_page(10, "k1", false);
  cache_state::cursor reader;
  cached.next(reader);
  create_watch();
  compact_watch();
  send_page(60, "k2", true);
  EXPECT_EQ(cached.list(keys, 0).entries.at(0).key, "k1");
  send_page(61, "k3", false);
  EXPECT_EQ(cached.current().revision, 60);
  const auto update = std::get<kv::changes>(cached.next(reader).value());
  EXPECT_TRUE(update.reset);
  EXPECT_EQ(update.events.size(), 2);
}

} // namespace

} // namespace troupe::clients
