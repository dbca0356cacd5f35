#include "apps/troupe/flags/redacted_arguments.hpp"

#include <string_view>
#include <utility>

namespace troupe::options {

namespace {

/// The v2 discovery URL ends with a token, and a user may have the form name:password.
bool names_secret(std::string_view flag) {
  return flag.ends_with("-password") || flag.ends_with("-token") || flag.ends_with("-user")
         || flag.ends_with("-discovery");
}

} // namespace

std::vector<std::string> redacted_arguments(std::span<const std::string> words) {
  std::vector<std::string> result;
  bool next_is_secret = false;
  for (const auto& word : words) {
    const auto name = word.starts_with('-') ? word.substr(0, word.find('=')) : "";
    const bool has_inline_value = !name.empty() && name != word;
    const bool has_userinfo = word.find('@') != std::string::npos;
    if (std::exchange(next_is_secret, name == word && names_secret(name))
        || (has_userinfo && !has_inline_value))
      result.emplace_back("***");
    else if (has_inline_value && (has_userinfo || names_secret(name)))
      result.push_back(name + "=***");
    else
      result.push_back(word);
  }
  return result;
}

} // namespace troupe::options
