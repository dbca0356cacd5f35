#include "actors/relay/cache/cache_actor.hpp"
#include "test/support/actor_fixture.hpp"
#include "test/support/hand_clock.hpp"
#include "test/support/text_message.hpp"

namespace troupe::relays {
namespace {

using cache_actor_test = test::actor_fixture;

// Events that wait behind a burst of responses overflow their backlog, which empties the cache.
TEST_F(cache_actor_test, handles_all_queued_events_between_two_large_responses) {
  constexpr std::int32_t reads = 8;
  cache_calls last;
  const auto host = std::make_shared<const cache_host>(
    cache_host{.time = std::make_shared<test::hand_clock>(),
               .call = [&](cache_calls&& calls) { last = std::move(calls); },
               .forward = [](auto&&) { ADD_FAILURE() << "a read was forwarded"; }});
  const auto cache = own(system.spawn(cache_behavior, host));
  const auto publish = [&](std::int64_t main) {
    send(cache, cache_events{{.state = feed_state::following, .through = main}, nullptr});
  };
  publish(10);
  call_batch lists;
  auto request = test::parse<etcdserverpb::RangeRequest>("key: 'a' range_end: 'b'");
  for (std::int32_t i = 1; i <= reads; ++i) {
    request.set_limit(i + 1);
    lists.events.push_back({.call = {.stream = i},
                            .body = blob{request.SerializeAsString()},
                            .metadata = std::make_shared<call_metadata>(),
                            .deadline = time_point::max()});
  }
  send(cache, lists);
  run();
  auto page = test::parse<etcdserverpb::RangeResponse>(
    "header { revision: 10 } count: 1 kvs { key: 'a' version: 1 }");
  page.mutable_kvs(0)->set_value(std::string(300'000, 'v'));
  send(cache, cache_check_done{last.checks.at(0).id, page.header()});
  run();
  send(cache, cache_page_read{last.pages.at(0).id, page});

  for (std::int32_t answered = 1; answered <= reads; ++answered) {
    publish(10 + answered);
    run();
    ASSERT_EQ(static_cast<std::int32_t>(host->config.counters->hits.value()), answered);
    sched.trigger_timeouts();
  }
  run();
}

} // namespace
} // namespace troupe::relays
