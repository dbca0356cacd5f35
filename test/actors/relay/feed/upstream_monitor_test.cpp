#include "actors/relay/feed/upstream_monitor.hpp"
#include "test/actors/relay/feed/feed_fixture.hpp"

namespace troupe::relays {
namespace {

struct upstream_monitor_test : testing::Test {
  upstream_monitor_test() {
    EXPECT_TRUE(monitor.next_read(now));
    monitor.on_read({}, response_at(10), now);
  }

  static etcdserverpb::RangeResponse response_at(std::int64_t main, std::uint64_t cluster = 0xa) {
    etcdserverpb::RangeResponse response;
    response.mutable_header()->set_cluster_id(cluster);
    response.mutable_header()->set_revision(main);
    return response;
  }

  void fail(errc error) {
    monitor.on_read({status_of(error).code, std::string{status_of(error).text}}, {}, now);
  }

  /// Receives k=v at revision 11, reconnects, and begins the read that checks that put.
  std::uint64_t reconnect() {
    monitor.on_watch_response(response_at(11).header(), puts_between(11, 11));
    const auto read = monitor.on_watch_created(response_at(5).header());
    const auto request = monitor.next_read(now).value();
    EXPECT_EQ(request.key(), "k");
    EXPECT_EQ(request.revision(), 11);
    EXPECT_FALSE(monitor.is_verified(read));
    return read;
  }

  void respond_with_value(const std::string& value) {
    auto response = response_at(50);
    auto& kv = *response.add_kvs();
    kv.set_mod_revision(11);
    kv.set_version(1);
    kv.set_value(value);
    monitor.on_read({}, response, now);
  }

  upstream_monitor monitor{"prefix"};
  time_point now;
};

TEST_F(upstream_monitor_test, polls_once_per_second) {
  EXPECT_FALSE(monitor.next_read(now + 999ms));
  const auto request = monitor.next_read(now + 1s).value();
  EXPECT_TRUE(request.count_only());
  EXPECT_FALSE(request.serializable());
}

TEST_F(upstream_monitor_test, requests_share_the_next_read_but_not_the_running_one) {
  const auto first = monitor.request_read();
  ASSERT_TRUE(monitor.next_read(now));
  const auto second = monitor.request_read();
  EXPECT_EQ(monitor.request_read(), second);
  EXPECT_FALSE(monitor.next_read(now));
  monitor.on_read({}, response_at(20), now);
  ASSERT_TRUE(monitor.next_read(now));
  monitor.on_read({}, response_at(30), now);
  EXPECT_LT(monitor.last_read_within(19), first);
  EXPECT_EQ(monitor.last_read_within(29), first);
  EXPECT_EQ(monitor.last_read_within(30), second);
}

TEST_F(upstream_monitor_test, retries_a_failed_read_after_a_delay) {
  monitor.request_read();
  ASSERT_TRUE(monitor.next_read(now));
  fail(errc::no_leader);
  EXPECT_THAT(monitor.problem(), HasSubstr("no leader"));
  EXPECT_FALSE(monitor.next_read(now));
  ASSERT_TRUE(monitor.next_read(now + 500ms));
  monitor.on_read({}, response_at(10), now);
  EXPECT_EQ(monitor.problem(), "");
}

TEST_F(upstream_monitor_test, accepts_a_lagging_member_of_the_same_history) {
  const auto read = reconnect();
  respond_with_value("v");
  EXPECT_TRUE(monitor.is_verified(read));
}

TEST_F(upstream_monitor_test, detects_a_restore_that_has_passed_the_old_revision) {
  const auto read = reconnect();
  respond_with_value("other");
  EXPECT_FALSE(monitor.is_verified(read));
  EXPECT_THAT(monitor.mismatch(), HasSubstr("restored"));
}

TEST_F(upstream_monitor_test, detects_a_restore_to_an_older_revision) {
  reconnect();
  fail(errc::future_revision);
  EXPECT_THAT(monitor.mismatch(), HasSubstr("restored"));
}

TEST_F(upstream_monitor_test, detects_the_loss_of_an_acknowledged_revision) {
  ASSERT_TRUE(monitor.next_read(now + 1s, 15));
  monitor.on_read({}, response_at(14), now);
  EXPECT_THAT(monitor.mismatch(), HasSubstr("revision 15"));
}

TEST_F(upstream_monitor_test, checks_only_the_revision_after_a_compaction) {
  const auto read = reconnect();
  fail(errc::compacted);
  EXPECT_EQ(monitor.next_read(now).value().key(), "prefix");
  monitor.on_read({}, response_at(50), now);
  EXPECT_TRUE(monitor.is_verified(read));
}

TEST_F(upstream_monitor_test, does_not_read_back_a_large_put) {
  monitor.on_watch_response(response_at(11).header(), puts_between(11, 11));
  monitor.on_watch_response(response_at(12).header(), puts_between(12, 12, std::size_t{3} << 20));
  reconnect();
}

TEST_F(upstream_monitor_test, detects_another_cluster) {
  monitor.on_watch_created(response_at(99, 0xb).header());
  EXPECT_THAT(monitor.mismatch(), HasSubstr("from a to b"));
}

} // namespace
} // namespace troupe::relays
