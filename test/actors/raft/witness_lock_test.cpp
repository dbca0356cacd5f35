// When the lock talks to the witness, and what it reports. witness_test.cpp has the roles' rules.
#include "test/actors/raft/witness_pair.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::raft::witness_tests {

/// An election timeout is 10 ticks. The first read is under way.
struct witness_lock_test : testing::Test {
  witness_lock_test() {
    lock.configure(pair_members());
    EXPECT_EQ(ticks_to_request(), 1);
  }

  /// Returns the news since the last call.
  witness_output news() {
    const auto output = lock.take_output();
    if (output && output->request)
      request = *output->request;
    return output ? *output : witness_output{};
  }

  int ticks_to_request() {
    int ticks = 1;
    for (lock.on_tick(); !news().request && ticks < 1000; lock.on_tick())
      ++ticks;
    return ticks;
  }

  void wait(int ticks) {
    for (; ticks > 0; --ticks, news())
      lock.on_tick();
  }

  witness_output respond(const std::optional<witness_record>& record) {
    const auto value = record ? std::optional{encode(*record)} : std::nullopt;
    const auto version = record ? record->generation : 0;
    lock.on({request.id, {}, 9, request.next.has_value(), value, 3, version, position}, {5});
    return news();
  }

  witness_output fail() {
    lock.on({.id = request.id, .error = "refused"}, {5});
    return news();
  }

  void take_lock() {
    respond(record_of(4));
    lock.acquire();
    respond(news().request.value().next);
    lock.acquire();
  }

  static configuration next_epoch() {
    auto members = pair_members();
    members.witness_epoch = at(2, 5);
    return members;
  }

  witness_position position{2, 100};
  witness_lock lock{us, 10, witness_memory{record_of(4), position}};
  witness_request request;
};

TEST_F(witness_lock_test, reads_a_free_record_five_times_less_often_than_a_held_one) {
  for (const auto holder : {member_id{}, second}) {
    const int interval = holder == second ? 10 : 50;
    respond(record_of(holder == second ? 5 : 4, holder));
    EXPECT_EQ(ticks_to_request(), interval);
    fail();
    EXPECT_EQ(ticks_to_request(), interval) << "after a failure";
  }
}

TEST_F(witness_lock_test, gives_a_request_up_after_five_election_timeouts) {
  wait(49);
  EXPECT_EQ(lock.state(), witness_state::starting);
  lock.on_tick();
  const auto output = news();
  EXPECT_EQ(output.state, witness_state::unavailable);
  EXPECT_EQ(output.error, "the request timed out");
}

TEST_F(witness_lock_test, ignores_late_and_repeated_responses) {
  const auto first = request;
  respond(record_of(4));
  respond(record_of(5, second));
  ticks_to_request();
  request = first;
  respond(record_of(5, second));
  EXPECT_EQ(lock.state(), witness_state::ready);
}

TEST_F(witness_lock_test, reports_each_change_once) {
  EXPECT_EQ(respond(record_of(4)).state, witness_state::ready);
  EXPECT_EQ(lock.take_output(), nullptr);
  take_lock();
  EXPECT_EQ(news().is_alone, true);
  EXPECT_EQ(lock.take_output(), nullptr);
  lock.suspend();
  EXPECT_EQ(news().is_alone, false);
}

TEST_F(witness_lock_test, explains_that_the_log_is_an_old_copy) {
  const auto output = respond(bound(record_of(6), 6));
  EXPECT_EQ(output.state, witness_state::held_by_peer);
  EXPECT_THAT(output.error, testing::HasSubstr("an old copy"));
}

TEST_F(witness_lock_test, stores_a_new_record_or_term_at_once_and_a_new_revision_once_a_minute) {
  const auto stores_in = [&](int reads, std::uint64_t writes) {
    int count = 0;
    for (; reads > 0; --reads, ticks_to_request()) {
      position.revision += writes;
      count += respond(record_of(4)).seen ? 1 : 0;
    }
    return count;
  };
  EXPECT_EQ(stores_in(25, 1), 3);
  EXPECT_EQ(stores_in(25, 0), 0);
  ++position.term;
  EXPECT_EQ(stores_in(2, 0), 1);
  EXPECT_EQ(respond(record_of(5, second)).seen.value().record, record_of(5, second));
}

TEST_F(witness_lock_test, takes_the_lock_only_right_after_a_response) {
  respond(record_of(4));
  wait(2);
  lock.acquire();
  const auto probe = news().request.value();
  EXPECT_TRUE(probe.is_urgent && !probe.next);
  respond(record_of(4));
  lock.acquire();
  EXPECT_EQ(news().request.value().next, record_of(5, us));
}

TEST_F(witness_lock_test, pauses_for_a_quarter_timeout_after_a_failure) {
  fail();
  for (const bool sends : {false, false, true}) {
    lock.acquire();
    EXPECT_EQ(news().request.has_value(), sends);
    wait(1);
  }
}

TEST_F(witness_lock_test, refresh_reads_only_a_record_that_the_peer_held) {
  respond(record_of(4));
  lock.refresh();
  EXPECT_FALSE(news().request);
  ticks_to_request();
  respond(record_of(5, second));
  for (const bool reads : {true, false}) {
    lock.refresh();
    EXPECT_EQ(news().request.has_value(), reads);
  }
}

TEST_F(witness_lock_test, a_release_ends_acting_alone_at_once_and_waits_for_the_next_tick) {
  take_lock();
  lock.release({5});
  EXPECT_FALSE(lock.is_alone() || lock.is_writing());
}

TEST(witness_lock, a_single_voter_is_on_one_disk_only_while_it_awaits_a_second) {
  witness_lock lock{us, 10, std::nullopt};
  lock.configure(members_of({us}, {second}));
  EXPECT_EQ(lock.take_output()->is_alone, std::nullopt);
}

TEST_F(witness_lock_test, loses_the_lock_when_the_record_changes) {
  take_lock();
  ticks_to_request();
  respond(record_of(6, us));
  EXPECT_FALSE(lock.is_alone());
}

TEST_F(witness_lock_test, keeps_the_lock_through_a_configuration_only_within_its_epoch) {
  take_lock();
  lock.configure(pair_members());
  EXPECT_TRUE(lock.is_alone());
  lock.release({5});
  wait(1);
  lock.release({5});
  ASSERT_TRUE(lock.is_writing());
  lock.configure(next_epoch());
  lock.acquire();
  EXPECT_FALSE(lock.is_alone() || lock.is_writing());
  EXPECT_EQ(lock.state(), witness_state::starting);
  EXPECT_EQ(ticks_to_request(), 1);
}

TEST_F(witness_lock_test, reports_the_record_of_a_new_epoch_missing_after_three_timeouts) {
  take_lock();
  lock.configure(next_epoch());
  EXPECT_FALSE(lock.is_alone());
  ticks_to_request();
  respond(std::nullopt);
  wait(28);
  EXPECT_EQ(lock.state(), witness_state::starting);
  wait(1);
  EXPECT_EQ(lock.state(), witness_state::missing);
}

TEST_F(witness_lock_test, creates_a_bound_record_once_and_only_in_an_existing_key) {
  respond(std::nullopt);
  lock.on_epoch_started();
  lock.create_record({5});
  const auto placeholder = news().request.value().next.value();
  EXPECT_EQ(placeholder.epoch, entry_id{});
  respond(placeholder);
  lock.create_record({5});
  EXPECT_EQ(news().request.value().next, bound(record_of(1), 5));
  respond(std::nullopt);
  lock.create_record({5});
  EXPECT_FALSE(news().request);
}

TEST_F(witness_lock_test, doubles_the_pause_between_epochs_until_one_has_a_record) {
  const auto pause_after_a_failed_epoch = [&] {
    lock.on_epoch_started();
    lock.create_record({5});
    respond(news().request.value().next);
    lock.create_record({5});
    news();
    respond(std::nullopt);
    int ticks = 0;
    for (; !lock.needs_epoch() && ticks < 1000; ++ticks) {
      wait(1);
      respond(std::nullopt);
    }
    return ticks;
  };
  respond(std::nullopt);
  for (const int pause : {10, 20, 40})
    EXPECT_EQ(pause_after_a_failed_epoch(), pause);
  for (const auto& record : {std::optional{record_of(4)}, std::optional<witness_record>{}}) {
    ticks_to_request();
    respond(record);
  }
  EXPECT_EQ(pause_after_a_failed_epoch(), 10);
}

} // namespace troupe::raft::witness_tests
