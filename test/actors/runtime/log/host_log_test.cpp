#include "actors/runtime/log/line_queue.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/log/unlimited_log.hpp"
#include "test/support/gate.hpp"

#include <array>
#include <csignal>
#include <cstdlib>
#include <gmock/gmock.h>
#include <google/protobuf/stubs/logging.h>
#include <gtest/gtest.h>
#include <latch>
#include <stdexcept>
#include <thread>
#include <troupe/log.hpp>
#include <unistd.h>

namespace troupe {
namespace {

class host_log : public testing::Test {
protected:
  ~host_log() override {
    log_to_outputs(log_level::info);
  }

  void record_from(log_level level) {
    log_to_callback(level, [this](const log_record& record) {
      auto& line = lines.emplace_back(std::string{to_string(record.level)} + " " + record.message);
      for (const auto& [name, value] : record.fields)
        line += " " + name + "=" + value;
    });
  }

  const std::vector<std::string>& flushed_lines() const {
    log::flush();
    return lines;
  }

  std::vector<std::string> lines;
};

TEST_F(host_log, callback_replaces_stderr_and_gets_level_message_and_fields) {
  record_from(log_level::warn);
  testing::internal::CaptureStderr();
  log::info("below the level");
  log::warn("slow", {{"key", "a\"b"}, {"took", std::chrono::milliseconds{150}}, {"count", -7}});
  log::write_unlimited(log::level::fatal, "audit", {{"urls", std::vector<std::string>{"a", "b"}}});
  EXPECT_EQ(testing::internal::GetCapturedStderr(), "");
  EXPECT_THAT(flushed_lines(), testing::ElementsAre("warn slow key=a\"b took=150ms count=-7",
                                                    R"(fatal audit urls=["a","b"])"));
}

TEST_F(host_log, callback_runs_one_call_at_a_time) {
  record_from(log_level::debug);
  std::array<std::jthread, 4> threads;
  for (auto& thread : threads)
    thread = std::jthread{[] {
      for (int i = 0; i < 500; ++i)
        log::debug("line");
    }};
  threads = {};
  EXPECT_EQ(flushed_lines().size(), 2000U);
}

TEST_F(host_log, callback_may_throw_or_cause_a_record) {
  int calls = 0;
  testing::internal::CaptureStderr();
  log_to_callback(log_level::info, [&](const log_record&) {
    ++calls;
    log::info("nested");
    throw std::runtime_error{"disk full"};
  });
  log::info("first");
  log::info("second");
  disable_log();
  EXPECT_EQ(calls, 2);
  EXPECT_EQ(testing::internal::GetCapturedStderr(),
            "troupe: the log callback threw an exception: \"disk full\"\n");
}

TEST_F(host_log, callback_may_replace_itself) {
  test::gate replaced;
  log_to_callback(log_level::info, [&, kept = std::string(100, 'x')](const log_record&) {
    disable_log();
    record_from(log_level::info);
    EXPECT_EQ(kept, std::string(100, 'x'));
    replaced.open();
  });
  log::info("first");
  ASSERT_TRUE(replaced.wait());
  log::info("second");
  EXPECT_THAT(flushed_lines(), testing::ElementsAre("info second"));
}

TEST_F(host_log, replacing_waits_for_a_callback_that_has_replaced_itself) {
  test::gate entered, returned, finished;
  log_to_callback(log_level::info, [&](const log_record&) {
    disable_log();
    entered.open();
    EXPECT_FALSE(returned.wait(std::chrono::milliseconds{30}));
    finished.open();
  });
  log::info("first");
  ASSERT_TRUE(entered.wait());
  disable_log();
  returned.open();
  EXPECT_TRUE(finished.wait({}));
}

TEST_F(host_log, blocked_callback_drops_and_counts_records_but_keeps_audit_and_fatal_ones) {
  std::latch entered{1};
  std::latch released{1};
  std::latch reported{1};
  log_to_callback(log_level::debug, [&](const log_record& record) {
    if (record.message == "first") {
      entered.count_down();
      released.wait();
    } else if (record.message.starts_with("dropped log lines")) {
      lines.push_back("dropped " + record.fields.at(0).value);
      reported.count_down();
    } else {
      lines.push_back(record.message);
    }
  });
  log::info("first");
  entered.wait();
  const auto dropped_before = log::dropped_lines();
  const std::string large(log::line_queue::max_bytes, 'x');
  for (int i = 0; i < 5; ++i)
    log::info("plain", {{"text", large}});
  for (int i = 0; i < 5; ++i)
    log::write_unlimited(log::level::info, "audit", {{"text", large}});
  log::fatal("fatal");
  EXPECT_EQ(log::dropped_lines() - dropped_before, 6U);
  released.count_down();
  reported.wait();
  disable_log();
  EXPECT_THAT(lines,
              testing::ElementsAre("fatal", "plain", "audit", "audit", "audit", "dropped 6"));
}

TEST_F(host_log, counts_lines_that_a_full_disk_refuses_and_sends_errors_to_stderr) {
  log_to_outputs(log_level::info, {"/dev/full"});
  const auto dropped_before = log::dropped_lines();
  testing::internal::CaptureStderr();
  log::info("lost");
  log::fatal("no space");
  log::flush();
  EXPECT_THAT(testing::internal::GetCapturedStderr(), testing::StartsWith(R"({"level":"fatal")"));
  EXPECT_EQ(log::dropped_lines() - dropped_before, 2U);
}

TEST_F(host_log, disabled_log_writes_nothing) {
  record_from(log_level::debug);
  disable_log();
  testing::internal::CaptureStderr();
  log::fatal("dropped");
  EXPECT_EQ(testing::internal::GetCapturedStderr(), "");
  EXPECT_THAT(flushed_lines(), testing::IsEmpty());
}

TEST_F(host_log, outputs_use_the_given_level_and_format) {
  testing::internal::CaptureStdout();
  log_to_outputs(log_level::error, {"stdout"}, log_format::console);
  log::warn("below the level");
  log::error("failed");
  log::flush();
  EXPECT_THAT(testing::internal::GetCapturedStdout(),
              testing::MatchesRegex("[^ ]+  error  failed\n"));
}

TEST_F(host_log, keeps_the_callback_if_an_output_cannot_be_opened) {
  record_from(log_level::info);
  EXPECT_THROW(log_to_outputs(log_level::info, {"/dev/null/log"}), std::runtime_error);
  log::info("kept");
  EXPECT_THAT(flushed_lines(), testing::ElementsAre("info kept"));
}

TEST_F(host_log, captures_protobuf) {
  record_from(log_level::info);
  capture_dependency_logs();
  GOOGLE_LOG(WARNING) << "bad field";
  EXPECT_THAT(flushed_lines(),
              testing::ElementsAre(testing::StartsWith("warn protobuf text=bad field")));
}

TEST_F(host_log, closed_pipe_does_not_kill_the_process) {
  const auto log_to_closed_pipe = [] {
    std::signal(SIGPIPE, SIG_DFL);
    std::array<int, 2> ends{};
    if (pipe(ends.data()) != 0 || dup2(ends[1], STDERR_FILENO) < 0 || close(ends[0]) != 0)
      std::_Exit(2);
    log_to_outputs(log_level::info);
    log::info("unread");
    log::flush();
    sigset_t blocked;
    pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
    std::_Exit(sigismember(&blocked, SIGPIPE));
  };
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(log_to_closed_pipe(), testing::ExitedWithCode(0), "");
}

} // namespace
} // namespace troupe
