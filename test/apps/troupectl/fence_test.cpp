#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/migrate/fence.hpp"

#include <gtest/gtest.h>
#include <set>

namespace troupe::ctl {

namespace {

/// Two migration processes that have raised the fence.
struct fenced_pair {
  fenced_pair() {
    first.raise();
    second.raise();
  }

  etcd_fence fence_of(const std::string& name) {
    restore_order order;
    order.name = name;
    order.initial_cluster = {{"m1", {"http://a:1"}}, {"m2", {"http://b:1"}}};
    const auto set = [this](std::uint64_t id, bool raised) {
      before_call();
      if (raised)
        alarms.insert(id);
      else
        alarms.erase(id);
    };
    const auto list = [this] {
      before_call();
      return std::vector<std::uint64_t>(alarms.begin(), alarms.end());
    };
    return {migration_markers{order}, {set, list}};
  }

  std::set<std::uint64_t> alarms;
  std::function<void()> before_call = [] {};
  etcd_fence first = fence_of("m1");
  etcd_fence second = fence_of("m2");
};

TEST(etcd_fence, commits_only_with_all_votes) {
  fenced_pair pair;
  pair.first.vote("state");
  EXPECT_EQ(pair.first.missing_votes(), "m2");
  EXPECT_THROW(pair.first.commit(), command_failed);
  pair.second.vote("state");
  pair.second.commit();
  EXPECT_FALSE(pair.first.lift());
  EXPECT_TRUE(pair.first.is_raised());
}

TEST(etcd_fence, rejects_different_states) {
  fenced_pair pair;
  pair.first.vote("one");
  pair.second.vote("another");
  EXPECT_THROW(pair.first.commit(), command_failed);
  EXPECT_TRUE(pair.first.lift());
  EXPECT_TRUE(pair.alarms.empty());
}

TEST(etcd_fence, detects_a_disarm_before_the_votes) {
  fenced_pair pair;
  pair.alarms.clear();
  pair.first.vote("state");
  pair.second.vote("state");
  EXPECT_THROW(pair.first.commit(), command_failed);
}

TEST(etcd_fence, fails_on_another_alarm_and_does_not_clear_it) {
  fenced_pair pair;
  pair.first.vote("state");
  pair.second.vote("state");
  pair.alarms.insert(7);
  EXPECT_THROW(pair.first.commit(), command_failed);
  EXPECT_TRUE(pair.first.lift());
  EXPECT_EQ(pair.alarms, std::set<std::uint64_t>{7});
}

TEST(etcd_fence, stays_exactly_if_a_commit_wins_the_race_with_a_lift) {
  for (const bool commit_starts : {false, true}) {
    for (int switch_at = 0; switch_at < (commit_starts ? 2 : 6); ++switch_at) {
      fenced_pair pair;
      pair.first.vote("state");
      pair.second.vote("state");
      bool committed = false;
      const std::function<void()> lift = [&] { pair.second.lift(); };
      const std::function<void()> commit = [&] {
        try {
          pair.first.commit();
          committed = true;
        } catch (const command_failed&) {
          pair.first.lift();
        }
      };
      int calls = 0;
      pair.before_call = [&] {
        if (calls++ == switch_at)
          (commit_starts ? lift : commit)();
      };
      (commit_starts ? commit : lift)();
      EXPECT_EQ(committed, !commit_starts && switch_at == 0);
      EXPECT_EQ(pair.alarms.empty(), !committed) << commit_starts << ' ' << switch_at;
    }
  }
}

} // namespace

} // namespace troupe::ctl
