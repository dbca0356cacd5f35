#pragma once

#include "actors/watch/hub/hub_core.hpp"

#include <algorithm>
#include <gtest/gtest.h>
#include <map>
#include <string>
#include <vector>

namespace troupe::watch {

struct numbered {
  std::uint64_t number = 0;

  std::uint64_t id() const {
    return number;
  }
};

inline mvcc::event put(std::int64_t main, std::string key, std::int64_t version = 1,
                       std::int64_t sub = 0) {
  return {mvcc::event::type::put,
          {main, sub},
          {std::move(key), "v", main - version + 1, main, version, {}}};
}

inline mvcc::event deletion(std::int64_t main, std::string key) {
  return {mvcc::event::type::deletion, {main, 0}, {std::move(key), "", 0, main, 0, {}}};
}

inline watch_interest interest_in(std::string_view key, std::string_view end = {}) {
  return {.keys = mvcc::key_range::of(key, end)};
}

inline watch_interest with_previous(watch_interest interest) {
  interest.previous = true;
  return interest;
}

/// The core with a host that keeps what it is told to send, "key@revision" for each event.
struct hub {
  explicit hub(hub_limits limits = {})
      : core(1, limits), compares_in_parts(limits.compared < hub_limits{}.compared) {}

  void publish(std::vector<mvcc::event> events) {
    hub_pending news{core.published() + 1, core.published(), {3}, std::move(events)};
    if (!news.events.empty())
      news.last = news.events.back().at.main;
    take([&](auto& out) { core.on_publish(std::move(news), floor, out); });
  }

  void watch(std::uint64_t number, const watch_interest& interest) {
    core.add(interest, {number});
  }

  void tick() {
    ASSERT_TRUE(tick_wanted);
    tick_wanted = false;
    woken_since_tick = 0;
    take([&](auto& out) { core.on_tick(out); });
  }

  void tick_to_the_end() {
    while (tick_wanted)
      tick();
  }

  void ask() {
    take([&](auto& out) { core.on_progress_question(out); });
  }

  /// As the history would, with a value that names the revision before.
  void answer_previous() {
    ASSERT_TRUE(asked.has_value());
    for (auto position : asked->which) {
      auto& event = asked->batch->events[position];
      event.previous = event.change.kv;
      event.encoded_with_previous = blob{"filled"};
    }
    const auto request = std::exchange(asked, std::nullopt)->request;
    take([&](auto& out) { core.on_previous(request, out); });
  }

  template <class Step>
  void take(Step step) {
    hub_core<numbered>::output out;
    step(out);
    std::size_t woken = 0;
    for (const auto& wake : out.wake_ups) {
      for (std::size_t i = 0; i < wake.watchers; ++i) {
        auto& heard = sent[out.watchers.at(woken++)->number];
        if (wake.what.gap)
          heard.push_back("gap " + std::to_string(wake.what.batch->first) + "-"
                          + std::to_string(wake.what.batch->last));
        for (std::size_t e = 0; e < wake.what.size(); ++e)
          heard.push_back(wake.what[e].change.kv.key + "@"
                          + std::to_string(wake.what[e].change.at.main));
      }
      messages.push_back(wake.what);
    }
    EXPECT_EQ(woken, out.watchers.size());
    largest_slice = std::max(largest_slice, woken);
    progress.insert(progress.end(), out.progress_answers, out.progress);
    if (out.to_fill) {
      EXPECT_FALSE(asked.has_value()) << "one at a time";
      asked = std::move(out.to_fill);
    }
    EXPECT_FALSE(tick_wanted && out.wants_tick) << "one at a time";
    woken_since_tick += woken;
    EXPECT_TRUE(!out.wants_tick || woken_since_tick > 0 || compares_in_parts)
      << "the tick comes when they have run";
    tick_wanted = tick_wanted || out.wants_tick;
  }

  using texts = std::vector<std::string>;

  texts heard_by(std::uint64_t number) {
    return std::exchange(sent[number], {});
  }

  hub_core<numbered> core;
  /// Then it also rests where nobody was woken.
  const bool compares_in_parts;
  std::int64_t floor = -1;
  std::map<std::uint64_t, texts> sent;
  std::vector<watch_events> messages;
  std::vector<std::int64_t> progress;
  std::optional<hub_core<numbered>::output::wanted_previous> asked;
  bool tick_wanted = false;
  std::size_t woken_since_tick = 0;
  std::size_t largest_slice = 0;
};

} // namespace troupe::watch
