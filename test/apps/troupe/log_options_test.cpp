#include "apps/troupe/options/relay_options.hpp"
#include "test/apps/troupe/options_fixture.hpp"

#include <gmock/gmock.h>

namespace troupe::options {
namespace {

using testing::HasSubstr;

outcome read_rotation(const std::string& json, const std::string& outputs = "stderr,a.log") {
  return read(
    {"--enable-log-rotation", "--log-outputs=" + outputs, "--log-rotation-config-json=" + json});
}

log::rotation_settings rotation_from(const std::string& json) {
  const auto end = read_rotation(json);
  EXPECT_TRUE(end.result.server.log_rotation) << end.error;
  return end.result.server.log_rotation.value_or(log::rotation_settings{});
}

/// Returns the cause in the warning that rotation is disabled.
std::string rotation_warning(const std::string& json, const std::string& outputs = "a.log") {
  const auto end = read_rotation(json, outputs);
  EXPECT_EQ(end.error, "");
  EXPECT_FALSE(end.result.server.log_rotation);
  const auto causes = noted(end.result.server, "log rotation is disabled", "error");
  return causes.empty() ? "" : causes.front();
}

TEST(log_options, reads_all_rotation_settings) {
  const auto rotation = rotation_from(
    R"({"MaxSize": 3, "maxage": 7, "maxbackups": 2, "localtime": true, "compress": true})");
  EXPECT_EQ(rotation.max_bytes, 3U << 20);
  EXPECT_EQ(rotation.max_age, std::chrono::days{7});
  EXPECT_EQ(rotation.max_backups, 2U);
  EXPECT_TRUE(rotation.local_time);
  EXPECT_TRUE(rotation.compress);
}

TEST(log_options, rotates_at_100_mib_by_default) {
  for (const auto* json : {"", "{}", "null", R"({"maxsize": 0, "maxage": null, "filename": "x"})"})
    EXPECT_EQ(rotation_from(json).max_bytes, 100U << 20) << json;
  EXPECT_FALSE(accept({"--log-outputs=a.log"}).log_rotation);
}

TEST(log_options, starts_with_a_warning_about_bad_rotation_settings) {
  for (const auto* json : {"{maxsize: 1}", "[]", "5"})
    EXPECT_THAT(rotation_warning(json), HasSubstr("improperly formatted log rotation config"));
  for (const auto* json :
       {R"({"maxsize": "1"})", R"({"maxsize": -1})", R"({"maxage": 1.5})", R"({"compress": 1})"})
    EXPECT_THAT(rotation_warning(json), HasSubstr("invalid log rotation config")) << json;
}

TEST(log_options, rotates_despite_an_unknown_key) {
  const auto options = read_rotation(R"({"maxbackup": 1})").result.server;
  EXPECT_TRUE(options.log_rotation);
  EXPECT_THAT(noted(options, "ignoring an unknown key in --log-rotation-config-json", "key"),
              testing::ElementsAre("maxbackup"));
}

TEST(log_options, rotates_a_single_file) {
  for (const auto* outputs : {"default", "stdout", "a.log,b.log", "/dev/null"})
    EXPECT_THAT(rotation_warning("{}", outputs), HasSubstr("requires a single file path"));
  EXPECT_THAT(read_rotation("{}", "a.log,a.log").result.server.log.outputs,
              testing::ElementsAre("a.log"));
}

TEST(log_options, relay_takes_rotation_and_size_suffixes) {
  const std::vector<std::string> arguments{"--endpoints=http://127.0.0.1:1", "--log-outputs=a.log",
                                           "--enable-log-rotation", "--max-request-bytes=2Mi"};
  const auto options = read_relay_command(arguments, {});
  EXPECT_TRUE(options.log_rotation);
  EXPECT_EQ(options.relay.max_request_bytes, 2U << 20);
}

} // namespace
} // namespace troupe::options
