#include "apps/troupe/flags/flag_set.hpp"
#include "apps/troupe/flags/flag_table.hpp"
#include "apps/troupe/flags/help.hpp"
#include "apps/troupe/flags/settings.hpp"

#include <fstream>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <set>
#include <sstream>

namespace troupe::options {
namespace {

using testing::HasSubstr;

struct etcd_flag {
  std::string name;
  std::string preset;
  std::string releases;
};

/// The rows of etcd_flags.tsv.
std::vector<etcd_flag> etcd_flags() {
  std::vector<etcd_flag> result;
  std::ifstream file{ETCD_FLAGS};
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with('#'))
      continue;
    etcd_flag one;
    std::istringstream fields{line};
    std::getline(fields, one.name, '\t');
    std::getline(fields, one.preset, '\t');
    std::getline(fields, one.releases, '\t');
    result.push_back(one);
  }
  return result;
}

TEST(flag_table, knows_every_flag_of_etcd_with_its_default) {
  auto rows = etcd_flags();
  ASSERT_GT(rows.size(), 150U);
  for (const auto& row : rows) {
    const auto* known = find_flag(row.name);
    ASSERT_NE(known, nullptr) << row.name;
    if (row.preset != "-") {
      EXPECT_EQ(known->preset, row.preset) << row.name;
    }
  }
}

TEST(flag_table, every_name_stands_once_and_every_preset_is_a_value) {
  std::set<std::string_view> names;
  for (const auto& section : flag_sections()) {
    for (const auto& one : section.flags) {
      EXPECT_TRUE(names.insert(one.name).second) << one.name;
      EXPECT_EQ(problem_with(one, one.preset), "") << one.name;
      EXPECT_FALSE(one.help.empty()) << one.name;
      EXPECT_EQ(one.treated == treatment::refused, !one.missing.empty()) << one.name;
    }
  }
}

TEST(flag_table, a_successor_is_a_present_flag_of_the_same_kind) {
  for (const auto& section : flag_sections()) {
    for (const auto& one : section.flags) {
      if (one.successor.empty())
        continue;
      const auto* successor = find_flag(one.successor);
      ASSERT_NE(successor, nullptr) << one.name;
      EXPECT_EQ(successor->kind, one.kind) << one.name;
      EXPECT_NE(successor->treated, treatment::old) << one.name;
    }
  }
}

TEST(help, names_every_flag) {
  auto text = help_text();
  for (const auto& section : flag_sections())
    for (const auto& one : section.flags)
      EXPECT_THAT(text, HasSubstr("\n  --" + std::string{one.name}));
}

/// The text of docs/reference/flags.md from a second-level heading to the next.
std::string manual_section(const std::string& heading) {
  std::ostringstream page;
  page << std::ifstream{CONFIGURATION_PAGE}.rdbuf();
  const auto text = page.str();
  const auto begin = text.find("\n## " + heading + "\n");
  if (begin == text.npos)
    return {};
  return text.substr(begin, text.find("\n## ", begin + 1) - begin);
}

/// The names that stand between `prefix` and the next backtick.
std::set<std::string> names_after(std::string_view prefix, const std::string& text) {
  std::set<std::string> result;
  for (auto at = text.find(prefix); at != text.npos; at = text.find(prefix, at)) {
    at += prefix.size();
    result.insert(text.substr(at, text.find('`', at) - at));
  }
  return result;
}

std::set<std::string> flags_with(treatment treated) {
  std::set<std::string> result;
  for (const auto& section : flag_sections())
    for (const auto& one : section.flags)
      if (one.treated == treated)
        result.emplace(one.name);
  return result;
}

TEST(configuration_page, has_a_row_with_the_default_for_each_supported_flag) {
  const auto text = manual_section("Supported flags");
  const auto supported = flags_with(treatment::honoured);
  EXPECT_EQ(names_after("\n| `--", text), supported);
  for (const auto& name : supported) {
    const std::string preset{find_flag(name)->preset};
    EXPECT_THAT(text,
                HasSubstr("| `--" + name + "` | " + (preset.empty() ? "|" : "`" + preset + "` |")));
  }
}

TEST(configuration_page, lists_every_other_flag_under_its_status) {
  const auto listed = [](const char* heading) {
    return names_after("`--", manual_section(heading));
  };
  EXPECT_EQ(listed("Flags without effect"), flags_with(treatment::no_effect));
  EXPECT_EQ(listed("Refused flags"), flags_with(treatment::refused));
  EXPECT_EQ(listed("Deprecated flags"), flags_with(treatment::old));
  EXPECT_EQ(listed("Ignored flags"), flags_with(treatment::ignored));
}

TEST(nearest, finds_a_slip_and_nothing_for_another_word) {
  EXPECT_EQ(nearest_flag("nmae"), "name");
  EXPECT_EQ(nearest_flag("listen-client-url"), "listen-client-urls");
  EXPECT_EQ(nearest_flag("election_timeout"), "election-timeout");
  EXPECT_EQ(nearest_flag("zzzzzzzz"), "");
  // No name of an earlier release.
  EXPECT_EQ(nearest_flag("vv1"), "");
}

} // namespace
} // namespace troupe::options
