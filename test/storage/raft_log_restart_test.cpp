// What the log carries over a restart, and how a restart treats files that it cannot use.
#include "test/storage/raft_log_fixture.hpp"

#include <gmock/gmock.h>

namespace troupe::storage::restart_tests {

/// Each append takes one block, and a segment holds three.
struct raft_log_restart : RaftLog {
  void append(int batches) {
    for (; batches > 0; --batches)
      log->append(make_state(1), make_entries(log->last().index.value + 1, 1));
  }

  record_stamp stamp_of(std::uint64_t segment) const {
    return {options.cluster, options.member, record_seed({segment}, options.salt)};
  }

  /// Writes a batch with valid checksums behind one append, and returns the result of a restart.
  errc open_with_batch(const std::function<void(batch_writer&)>& fill) {
    log.reset();
    auto bytes = disk.contents(path_of(1)).substr(0, 2 * block_bytes);
    bytes.resize(3 * block_bytes);
    batch_writer writer{
      std::as_writable_bytes(std::span{bytes}).last(block_bytes), stamp_of(1), {3}};
    fill(writer);
    writer.finish({2}, id(1, 1));
    disk.set_contents(path_of(1), bytes);
    return code_of([&] { open(); });
  }

  std::unique_ptr<raft_log> log = open().log;
};

TEST_F(raft_log_restart, keeps_the_salt_of_its_first_start) {
  append(2);
  ++options.salt;
  log = reopen(log).log;
  append(5);
  EXPECT_EQ(reopen(log).entries, make_entries(1, 7));
}

TEST_F(raft_log_restart, reads_entries_from_the_middle_of_a_recovered_batch) {
  const std::vector entries{make_entry(1, 1, "a"), make_entry(2, 2, "b"), make_entry(3, 3, "c")};
  log->append(make_state(3), entries);
  EXPECT_EQ(reopen(log).log->read({2}, {4}, 100), std::vector(entries.begin() + 1, entries.end()));
}

TEST_F(raft_log_restart, makes_the_files_that_it_finds_durable) {
  append(3);
  disk.fail_after(3); // the sync of the directory, after the next segment's header
  EXPECT_EQ(code_of([&] { append(1); }), errc::io_error);
  ASSERT_EQ(disk.failed_call(), sim::disk_call::sync_directory);
  log = reopen(log).log;
  append(1);
  disk.crash({.kept_percent = 0});
  EXPECT_EQ(reopen(log).entries, make_entries(1, 4));
}

TEST_F(raft_log_restart, counts_the_same_bytes_as_before) {
  append(7);
  EXPECT_EQ(log->bytes_since({2}), 7 * block_bytes) << "five batches and two headers";
  EXPECT_EQ(reopen(log).log->bytes_since({2}), 7 * block_bytes);
}

TEST_F(raft_log_restart, a_segment_header_needs_no_closing_record) {
  append(3);
  log->close_batch();
  EXPECT_EQ(files().size(), 2U);
  for (int starts = 0; starts < 2; ++starts, log = reopen(log).log) {
    const auto calls = disk.calls();
    log->close_batch();
    EXPECT_EQ(disk.calls(), calls);
  }
}

TEST_F(raft_log_restart, reuses_each_spare_file_once) {
  append(7);
  log->release(log->last());
  log = reopen(log).log;
  log->leave_chores();
  for (int i = 0; i < 6; ++i) {
    append(1);
    for (auto chore = log->next_chore(); chore; chore = log->next_chore()) {
      chore->run();
      log->take_back(std::move(*chore));
    }
  }
  EXPECT_THAT(files(), testing::Each(testing::EndsWith(".seg")));
  disk.crash({.kept_percent = 0});
  EXPECT_EQ(reopen(log).entries, make_entries(7, 7));
}

TEST_F(raft_log_restart, a_skip_frees_the_earlier_segments) {
  append(7);
  log->skip_to(id(2, 50));
  EXPECT_THAT(files(), testing::Contains(testing::EndsWith(".seg")).Times(1));
}

TEST_F(raft_log_restart, a_crash_in_a_skip_leaves_the_old_segments_without_effect) {
  append(4);
  const auto old = std::pair{disk.contents(path_of(1)), disk.contents(path_of(2))};
  log->skip_to(id(2, 50));
  log->append(make_state(2), make_entries(51, 1, 2));
  disk.set_contents(path_of(1), old.first);
  disk.set_contents(path_of(2), old.second);
  const auto found = reopen(log);
  EXPECT_EQ(found.entries, make_entries(51, 1, 2));
  EXPECT_EQ(found.damage, "");
  ASSERT_TRUE(found.log->release_oldest(id(2, 50), {50}, {}));
  EXPECT_EQ(found.log->before_first(), id(2, 50));
}

TEST_F(raft_log_restart, a_read_error_is_tolerated_only_in_a_segment_that_the_state_holds) {
  append(4);
  log.reset();
  const auto first = disk.contents(path_of(1));
  for (const std::uint64_t held : {2, 3}) {
    options.held = id(1, held);
    int tolerated = 0;
    for (std::uint64_t call = 0; call < 30; ++call) {
      disk.set_contents(path_of(1), first);
      disk.fail_after(call);
      recovered_log found;
      const auto result = code_of([&] { found = open(); });
      disk.fail_after(std::nullopt);
      ASSERT_THAT(result, testing::AnyOf(errc::none, errc::io_error)) << call;
      if (result == errc::none && !found.damage.empty()) {
        ++tolerated;
        EXPECT_EQ(found.entries, make_entries(4, 1));
      }
    }
    EXPECT_EQ(tolerated > 0, held == 3);
  }
}

TEST_F(raft_log_restart, a_read_error_in_the_header_of_a_segment_that_the_state_holds_is_damage) {
  append(4);
  log.reset();
  const auto first = disk.contents(path_of(1));
  options.held = id(1, 3);
  std::vector<std::string> damage;
  for (std::uint64_t call = 0; call < 30; ++call) {
    disk.set_contents(path_of(1), first);
    disk.fail_after(call);
    code_of([&] { damage.push_back(open().damage); });
    disk.fail_after(std::nullopt);
  }
  EXPECT_THAT(damage, testing::Contains(testing::HasSubstr("the segment header is unreadable")));
}

TEST_F(raft_log_restart, removes_the_segments_up_to_a_damaged_one_that_the_state_holds) {
  append(7);
  log.reset();
  auto bytes = disk.contents(path_of(2));
  bytes[2 * block_bytes] ^= 1;
  disk.set_contents(path_of(2), bytes);
  options.held = id(1, 6);
  auto found = open();
  EXPECT_THAT(found.damage, testing::HasSubstr("invalid batch"));
  EXPECT_THAT(files(), testing::ElementsAre(segment_file_name({3})));
  EXPECT_EQ(reopen(found.log).damage, "");
}

TEST_F(raft_log_restart, refuses_a_truncation_to_an_entry_that_the_log_lacks) {
  append(1);
  for (const auto last : {id(1, 2), id(2, 1), id(1, 1)})
    EXPECT_EQ(open_with_batch([&](batch_writer& writer) { writer.add_cut(last); }),
              last == id(1, 1) ? errc::none : errc::data_damaged);
}

TEST_F(raft_log_restart, a_skipped_batch_may_have_held_a_vote) {
  log->append(make_state(1), make_entries(1, 1));
  log->append(make_state(2, 5), {});
  log->append(std::nullopt, make_entries(2, 1));
  disk.corrupt(path_of(1), (2 * block_bytes) + 100, 1);
  lost_tail lost;
  options.accept = [&](const raft_log_index&, const lost_tail& found) { lost = found; };
  EXPECT_EQ(reopen(log).entries, make_entries(1, 2));
  EXPECT_EQ(lost.state, make_state(2, options.member.value, 2));
}

TEST_F(raft_log_restart, the_next_segment_replaces_the_hard_state_of_a_skipped_batch) {
  log->append(make_state(1), make_entries(1, 1));
  log->append(make_state(2, 5), {});
  log->append(std::nullopt, make_entries(2, 1));
  log->append(std::nullopt, make_entries(3, 1));
  disk.corrupt(path_of(1), (2 * block_bytes) + 100, 1);
  lost_tail lost;
  options.accept = [&](const raft_log_index&, const lost_tail& tail) { lost = tail; };
  const auto found = reopen(log);
  EXPECT_EQ(found.entries, make_entries(1, 3));
  EXPECT_EQ(found.state, make_state(2, 5));
  EXPECT_EQ(lost.state, found.state);
}

TEST_F(raft_log_restart, a_closing_record_behind_a_cut_file_holds_no_vote) {
  append(1);
  log->close_batch();
  disk.set_contents(path_of(1), disk.contents(path_of(1)).substr(0, (2 * block_bytes) + 100));
  options.accept = [&](const raft_log_index&, const lost_tail& lost) {
    EXPECT_EQ(lost.state, make_state(1));
  };
  EXPECT_TRUE(reopen(log).torn_tail);
}

TEST_F(raft_log_restart, a_torn_closing_record_costs_no_vote) {
  append(1);
  log->close_batch();
  disk.corrupt(path_of(1), (2 * block_bytes) + 10, 1);
  options.accept = [&](const raft_log_index&, const lost_tail& lost) {
    EXPECT_EQ(lost.state, make_state(1));
  };
  EXPECT_EQ(reopen(log).entries, make_entries(1, 1));
}

TEST_F(raft_log_restart, a_lost_entry_of_a_newer_term_raises_the_term) {
  append(1);
  log->append(make_state(3), make_entries(2, 2, 3));
  const auto state_record = batch_record_bytes + (2 * (entry_record_bytes + 20));
  disk.corrupt(path_of(1), (2 * block_bytes) + state_record + 40, 1);
  options.accept = [&](const raft_log_index&, const lost_tail& lost) {
    EXPECT_EQ(lost.state, make_state(3, options.member.value, 2));
  };
  EXPECT_TRUE(reopen(log).torn_tail);
}

// Releases up to 0.5 refuse padding that is not zero.
TEST_F(raft_log_restart, writes_zeros_behind_a_batch_and_restores_them) {
  log->append(std::nullopt, make_entries(1, 1, 1, 3000));
  append(1);
  const auto written = disk.contents(path_of(1));
  EXPECT_EQ(written.find_first_not_of('\0', (2 * block_bytes) + 300), std::string::npos);
  disk.corrupt(path_of(1), (2 * block_bytes) + 1000, 1);
  reopen(log);
  EXPECT_TRUE(disk.contents(path_of(1)) == written);
}

TEST_F(raft_log_restart, a_segment_names_its_format_and_the_version_that_wrote_it) {
  EXPECT_EQ(disk.contents(path_of(1)).substr(0, 12), std::string("troupelg\2\0\0\0", 12));
  EXPECT_THAT(disk.contents(path_of(1)).substr(12, 16).c_str(),
              testing::MatchesRegex("[0-9]+\\.[0-9]+\\.[0-9]+"));
}

TEST_F(raft_log_restart, salvage_infers_the_stamp_of_a_segment_from_a_batch) {
  append(1);
  const auto bytes = disk.contents(path_of(1));
  const auto stamp =
    infer_stamp(std::as_bytes(std::span{bytes}).subspan<block_bytes, batch_record_bytes>());
  EXPECT_EQ(std::tie(stamp.cluster, stamp.member), std::tie(options.cluster, options.member));
  EXPECT_EQ(stamp.seed, stamp_of(1).seed);
}

TEST_F(raft_log_restart, a_read_of_one_entry_reads_no_distant_one) {
  log->append(std::nullopt, make_entries(1, 200, 1, 1000));
  disk.corrupt(path_of(1), block_bytes + 500, 1);
  EXPECT_EQ(log->read({200}, {201}, 1), make_entries(200, 1, 1, 1000));
}

TEST_F(raft_log_restart, a_failed_log_refuses_even_an_empty_append) {
  disk.fail_after(0);
  EXPECT_EQ(code_of([&] { append(1); }), errc::io_error);
  EXPECT_EQ(code_of([&] { log->append(std::nullopt, {}); }), errc::io_error);
  EXPECT_EQ(code_of([&] { log->close_batch(); }), errc::io_error);
}

} // namespace troupe::storage::restart_tests
