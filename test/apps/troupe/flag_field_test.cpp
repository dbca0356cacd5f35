#include "apps/troupe/flags/flag_field.hpp"
#include "apps/troupe/options/checks.hpp"
#include "apps/troupe/options/command_line.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::options {
namespace {

const flag_set& bound_flags() {
  static const server_flag rows[] = {
    {"rate", flag_kind::bytes, field<&node_config::snapshot_bytes_per_second>, ""},
    {"steps", flag_kind::count, field<&node_config::snapshot_steps_per_tick>.at_least(1), ""},
    {"ping", flag_kind::duration, field<&node_config::keepalive, &keepalive_config::interval>, ""},
    {"scan", flag_kind::duration, field<&node_config::check_state_interval>, ""},
    {"version", flag_kind::boolean, "false", treatment::honoured, ""}};
  static const flag_section sections[] = {{"", rows}};
  static const flag_set flags{sections, {}};
  return flags;
}

node_config bound_config(const std::vector<std::string>& arguments) {
  auto line = read_command_line(arguments, bound_flags());
  check_ranges(line.given, line.problems);
  node_config config;
  store_fields(line.given, config);
  return config;
}

TEST(flag_field, shows_the_default_of_the_field_in_its_largest_unit) {
  EXPECT_EQ(bound_flags().find("rate")->preset, "1G");
  EXPECT_EQ(bound_flags().find("steps")->preset, "10");
  EXPECT_EQ(bound_flags().find("ping")->preset, "2h");
  EXPECT_EQ(bound_flags().find("scan")->preset, "0s");
}

TEST(flag_field, stores_values_and_rounds_durations_up) {
  const auto config = bound_config({"--rate=1G", "--ping=1500ms", "--scan=1500ms"});
  EXPECT_EQ(config.snapshot_bytes_per_second, 1U << 30);
  EXPECT_EQ(config.snapshot_steps_per_tick, 10U);
  EXPECT_EQ(config.keepalive.interval, std::chrono::milliseconds{1500});
  EXPECT_EQ(config.check_state_interval, std::chrono::seconds{2});
}

TEST(flag_field, rejects_a_count_below_its_minimum_or_too_large_for_the_field) {
  for (const std::string value : {"0", "4294967296"})
    EXPECT_THAT([&] { bound_config({"--steps=" + value}); },
                testing::ThrowsMessage<option_error>(
                  "--steps must be between 1 and 4294967295 (set to " + value + ")"));
}

} // namespace
} // namespace troupe::options
