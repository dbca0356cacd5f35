#include "actors/watch/hub/watch_hub.hpp"
#include "actors/watch/session/watch_service.hpp"
#include "messages/answer_bundle.hpp"
#include "messages/type_ids.hpp"
#include "test/support/recorder.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/atom.hpp>
#include <caf/send.hpp>
#include <chrono>
#include <condition_variable>
#include <gtest/gtest.h>
#include <map>
#include <mutex>
#include <thread>

namespace troupe::watch {
namespace {

using namespace std::chrono_literals;
using etcdserverpb::WatchRequest;
using etcdserverpb::WatchResponse;

/// A watcher may run on one worker while what it said on another is still on its way.
struct several_workers : caf::actor_system_config {
  several_workers() {
    set("scheduler.policy", caf::atom("sharing"));
    set("scheduler.max-threads", std::size_t{4});
    set("logger.verbosity", caf::atom("quiet"));
    register_messages(*this);
  }
};

/// What the clients have seen, by stream and watch.
class clients {
public:
  void take(const rpc_answers& news) {
    const std::scoped_lock lock{mutex_};
    for (const auto& answer : unbundled(news.answers)) {
      WatchResponse response;
      ASSERT_TRUE(response.ParseFromString(std::string{answer.message.view()}
                                           + std::string{answer.tail.view()}));
      auto& seen = seen_[{answer.call.stream, response.watch_id()}];
      for (const auto& event : response.events())
        seen.push_back(event.kv().mod_revision());
      events_ += static_cast<std::size_t>(response.events_size());
    }
    changed_.notify_one();
  }

  /// Waits until so many watches are there and so many events have come.
  bool have(std::size_t watches, std::size_t events) {
    std::unique_lock lock{mutex_};
    return changed_.wait_for(lock, 60s,
                             [&] { return seen_.size() >= watches && events_ >= events; });
  }

  const auto& seen() const {
    return seen_;
  }

private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<std::pair<std::int32_t, std::int64_t>, std::vector<std::int64_t>> seen_;
  std::size_t events_ = 0;
};

struct standing_clock : clock {
  time_point now() const override {
    return {};
  }

  std::int64_t unix_seconds() const override {
    return 0;
  }
};

using edge_actor = caf::typed_actor<caf::reacts_to<rpc_answers>>;

call_event said(std::int32_t stream, call_event::what kind, std::string body = {}) {
  return {kind,
          {7, 1, stream},
          rpc_method::watch_watch,
          blob{std::move(body)},
          std::make_shared<call_metadata>()};
}

edge_actor::behavior_type edge_behavior(edge_actor::pointer, const watch_service_actor& service,
                                        clients* to) {
  return {[=](const rpc_answers& answers) {
    to->take(answers);
    for (const auto& answer : answers.answers)
      if (answer.wants_writable)
        caf::anon_send(service, call_batch{{said(answer.call.stream, call_event::what::writable)}});
  }};
}

/// Of one stream: the first watch hears of everything, the others of "a".
call_batch opening(std::int32_t stream, std::int64_t watches) {
  call_batch result{{said(stream, call_event::what::open)}};
  for (std::int64_t i = 0; i < watches; ++i) {
    WatchRequest request;
    request.mutable_create_request()->set_key("a");
    if (i == 0)
      request.mutable_create_request()->set_range_end("c");
    result.events.push_back(said(stream, call_event::what::message, request.SerializeAsString()));
  }
  return result;
}

publish news_of(std::int64_t revision) {
  mvcc::event event;
  event.at = {revision, 0};
  event.kv.key = revision % 2 == 0 ? "a" : "b";
  event.kv.mod_revision = revision;
  return {.first = revision,
          .last = revision,
          .events = std::make_shared<std::vector<mvcc::event>>(1, std::move(event))};
}

void expect_each_change_once_and_in_order(const hub_limits& limits) {
  constexpr std::int32_t streams = 2;
  constexpr std::int64_t watches = 64;
  constexpr std::int64_t revisions = 4000;
  several_workers config;
  clients seen;
  caf::actor_system system{config};
  const test::recorder<read_history, fill_previous> history{system};
  const auto hub = system.spawn(
    hub_behavior, std::make_shared<hub_host>(0, history.actor, metrics::meter{}, limits));
  auto host = std::make_shared<watch_service_host>();
  // There is no history to resume from, so a descheduled edge must not make the streams slow.
  host->config.limits.max_unconfirmed_bytes = std::size_t{1} << 30;
  host->hub = hub;
  host->history = history.actor;
  host->time = std::make_shared<standing_clock>();
  const auto service = system.spawn(watch_service_behavior, std::move(host));
  caf::anon_send(service, service::edge_joined{7, system.spawn(edge_behavior, service, &seen)});

  caf::anon_send(hub, publish{.first = 1, .last = 0});
  for (std::int32_t stream = 0; stream < streams; ++stream)
    caf::anon_send(service, opening(stream, watches));
  ASSERT_TRUE(seen.have(streams * watches, 0));
  for (std::int64_t revision = 1; revision <= revisions; ++revision) {
    caf::anon_send(hub, news_of(revision));
    std::this_thread::sleep_for(20us);
  }
  const auto all = streams * (revisions + (watches - 1) * revisions / 2);
  EXPECT_TRUE(seen.have(0, static_cast<std::size_t>(all)));

  for (const auto& [watch, heard] : seen.seen()) {
    const auto step = watch.second == 0 ? 1 : 2;
    ASSERT_EQ(heard.size(), static_cast<std::size_t>(revisions / step));
    for (std::size_t i = 0; i < heard.size(); ++i)
      ASSERT_EQ(heard[i], static_cast<std::int64_t>(i + 1) * step)
        << "watch " << watch.second << " of stream " << watch.first;
  }
  caf::anon_send_exit(service, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(hub, caf::exit_reason::user_shutdown);
}

TEST(watch_workers, every_watch_hears_of_each_change_once_and_in_order) {
  expect_each_change_once_and_in_order({});
}

TEST(watch_workers, events_stay_in_order_across_small_slices) {
  expect_each_change_once_and_in_order({.slice = 40, .long_run = 80, .slice_of_long_run = 24});
}

} // namespace
} // namespace troupe::watch
