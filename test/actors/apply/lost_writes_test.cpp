// When the applier takes a proposal for lost.
#include "messages/membership.hpp"
#include "storage/engine/memory_engine.hpp"
#include "test/support/inline_applier.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::apply::lost_writes_tests {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr apply_identity origin{{11}, {7}, {3}};

/// A follower in term 2.
struct lost_proposals : testing::Test {
  lost_proposals() {
    core.on(raft_status{.term = {2}, .leader = {8}});
    wants_barrier_at(0ms);
  }

  void propose(std::uint64_t counter, entry_kind kind = entry_kind::command, term_t term = {2}) {
    core.await(
      {{{.counter = counter, .kind = kind, .payload = blob{"x"}, .term = term, .is_bound = true}}});
  }

  /// Returns the counters that the entry proves to be lost.
  std::vector<std::uint64_t> commit(term_t term, entry_kind kind, std::uint64_t counter = 0,
                                    boot_count boot = origin.boot) {
    index = index + 1;
    std::vector<std::uint64_t> lost;
    for (const auto& call :
         core.enqueue({{{term, index}, kind, {origin.member, boot, counter}, blob{"x"}}}).calls)
      lost.push_back(call.counter);
    return lost;
  }

  bool wants_barrier_at(std::chrono::milliseconds now) {
    apply_output out;
    core.on_tick(time_point{now}, out);
    return out.to_repeat.wants_barrier;
  }

  storage::memory_disk disk;
  storage::memory_engine engine{disk, "state"};
  mvcc::store store{engine};
  test::inline_applier core{store, origin};
  log_index index;
};

TEST_F(lost_proposals, are_the_uncommitted_ones_before_an_entry_of_a_later_term) {
  propose(1);
  propose(2);
  propose(3, entry_kind::configuration);
  propose(4, entry_kind::command, {3});
  EXPECT_THAT(commit({2}, entry_kind::command, 2), IsEmpty()) << "1 may have been overtaken";
  EXPECT_THAT(commit({3}, entry_kind::term_start), ElementsAre(1, 3));
}

TEST_F(lost_proposals, are_the_commands_before_a_barrier_of_this_boot) {
  propose(1);
  propose(2, entry_kind::configuration);
  propose(4);
  EXPECT_THAT(commit({2}, entry_kind::term_start, 9, {2}), IsEmpty());
  EXPECT_THAT(commit({2}, entry_kind::term_start, 3), ElementsAre(1));
}

TEST_F(lost_proposals, exclude_a_membership_change_that_may_have_begun) {
  propose(1, entry_kind::configuration);
  commit({2}, entry_kind::configuration);
  EXPECT_THAT(commit({3}, entry_kind::term_start), IsEmpty());
}

TEST_F(lost_proposals, include_those_refused_for_a_leader_change) {
  for (const auto counter : {1, 2, 3})
    propose(counter);
  apply_output out;
  core.refuse({{1}, errc::leader_changed}, out);
  core.refuse({{1, 2}, errc::too_many_requests}, out);
  core.refuse({{3}, errc::not_leader}, out);
  EXPECT_THAT(out.to_repeat.calls, ElementsAre(testing::Field(&awaited_call::counter, 1)));
  EXPECT_THAT(out.answers, ElementsAre(testing::Field(&rpc_answer::error, errc::too_many_requests),
                                       testing::Field(&rpc_answer::error, errc::not_serving)));
}

TEST_F(lost_proposals, are_suspected_only_after_a_whole_interval_without_a_commit) {
  propose(1);
  EXPECT_FALSE(wants_barrier_at(500ms));
  propose(2);
  commit({2}, entry_kind::command, 1);
  EXPECT_FALSE(wants_barrier_at(1000ms)) << "1 only waits for the store";
  EXPECT_FALSE(wants_barrier_at(1400ms));
  EXPECT_TRUE(wants_barrier_at(1500ms));
}

TEST_F(lost_proposals, are_suspected_at_once_when_the_leader_returns) {
  propose(1);
  core.on(raft_status{.term = {2}});
  core.on(raft_status{.term = {2}, .leader = {8}});
  EXPECT_TRUE(wants_barrier_at(100ms));
}

} // namespace troupe::apply::lost_writes_tests
