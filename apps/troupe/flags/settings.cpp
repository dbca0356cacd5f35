#include "apps/troupe/flags/settings.hpp"

#include "messages/ensure.hpp"

#include <boost/algorithm/string/join.hpp>

namespace troupe::options {

namespace {

bool same_value(flag_kind kind, std::string_view a, std::string_view b) {
  switch (kind) {
  case flag_kind::boolean:
    return parse_boolean(a) == parse_boolean(b);
  case flag_kind::integer:
    return parse_integer(a) == parse_integer(b);
  case flag_kind::count:
    return parse_count(a) == parse_count(b);
  case flag_kind::duration:
    return parse_duration(a) == parse_duration(b);
  case flag_kind::bytes:
    return parse_bytes(a) == parse_bytes(b);
  case flag_kind::signed_bytes:
    return parse_signed_bytes(a) == parse_signed_bytes(b);
  default:
    return split_list(a) == split_list(b);
  }
}

} // namespace

option_error::option_error(std::vector<std::string> texts)
    : std::runtime_error{boost::algorithm::join(texts, "\n")}, exit_code{1},
      problems{std::move(texts)} {}

option_error option_error::transient(const std::string& text) {
  option_error result{1, text};
  result.is_transient = true;
  return result;
}

settings::settings(const flag_set& known)
    : flag_values{{known.all.begin(), known.all.end()}}, set_{&known} {}

void settings::set(const server_flag& which, std::string text) {
  ensure(problem_with(which, text).empty(), "the flag value was validated");
  if (which.kind == flag_kind::urls && text.empty())
    unset(which);
  else
    flag_values::set(which, std::move(text));
}

bool settings::differs(const server_flag& which) const {
  return is_set(which.name) && !text(which.name).empty()
         && !same_value(which.kind, text(which.name), which.preset);
}

std::map<std::string, const server_flag*> settings::flags() const {
  std::map<std::string, const server_flag*> result;
  for (const auto* one : set_->all)
    if (is_set(one->name))
      result.emplace(one->name, one);
  return result;
}

std::vector<url> settings::urls(std::string_view name) const {
  return parse_urls(text(name)).urls;
}

std::string problem_with(const server_flag& which, std::string_view text) {
  if (text.empty() && (which.preset.empty() || which.kind == flag_kind::urls))
    return {};
  return problem_of(which.kind, text);
}

} // namespace troupe::options
