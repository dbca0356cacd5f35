#include "apps/troupectl/target/s3_credentials_file.hpp"

#include "apps/troupectl/text/safe_text.hpp"

#include <boost/algorithm/string/case_conv.hpp>
#include <boost/algorithm/string/trim.hpp>
#include <fmt/format.h>
#include <map>
#include <sstream>
#include <stdexcept>

namespace troupe::ctl {

namespace {

using boost::algorithm::trim_copy;

/// A comment starts with '#' or ';', at the start of the line or after white space.
std::string without_ini_comment(const std::string& line) {
  auto at = line.find_first_of("#;");
  while (at != line.npos && at > 0 && line[at - 1] != ' ' && line[at - 1] != '\t')
    at = line.find_first_of("#;", at + 1);
  return trim_copy(line.substr(0, at));
}

std::string without_ini_quotes(const std::string& value) {
  const bool quoted =
    value.size() >= 2 && (value[0] == '"' || value[0] == '\'') && value.back() == value[0];
  return quoted ? value.substr(1, value.size() - 2) : value;
}

} // namespace

s3_credentials parse_credentials_file(const std::string& text, const std::string& profile) {
  std::istringstream lines{text};
  std::optional<std::map<std::string, std::string>> values;
  bool in_profile = false;
  for (std::string line; std::getline(lines, line);) {
    line = without_ini_comment(line);
    if (line.starts_with('[')) {
      const auto name = trim_copy(line.substr(1, line.find(']') - 1));
      in_profile = name == profile || name == "profile " + profile;
      // Tools append renewed keys, whose session token must not be an earlier one.
      if (in_profile)
        values.emplace();
    } else if (const auto equals = line.find_first_of("=:"); in_profile && equals != line.npos) {
      (*values)[boost::algorithm::to_lower_copy(trim_copy(line.substr(0, equals)))] =
        without_ini_quotes(trim_copy(line.substr(equals + 1)));
    }
  }
  if (!values)
    throw std::runtime_error{fmt::format("it has no section [{}]", profile)};
  const auto value_of = [&](const std::string& name, bool required) {
    auto value = (*values)[name];
    if ((required && value.empty()) || !is_safe(value))
      throw std::runtime_error{fmt::format("its section [{}] has no valid {}", profile, name)};
    return value;
  };
  return {value_of("aws_access_key_id", true), value_of("aws_secret_access_key", true),
          value_of("aws_session_token", false)};
}

} // namespace troupe::ctl
