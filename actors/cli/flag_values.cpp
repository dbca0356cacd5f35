#include "actors/cli/flag_values.hpp"

#include "actors/cli/value_text.hpp"
#include "actors/runtime/text/go_duration.hpp"

#include <algorithm>
#include <boost/algorithm/string/join.hpp>
#include <utility>

namespace troupe::cli {

flag_values::flag_values(std::vector<const flag*> known) : known_(std::move(known)) {
  for (const auto* one : known_)
    values_.emplace(one->name, value{std::string{one->preset}});
}

const flag* flag_values::find(std::string_view name) const {
  const auto found = std::ranges::find(known_, name, &flag::name);
  return found == known_.end() ? nullptr : *found;
}

const flag* flag_values::find(char letter) const {
  const auto found = std::ranges::find(known_, letter, &flag::letter);
  return found == known_.end() ? nullptr : *found;
}

void flag_values::set(const flag& which, std::string text) {
  values_.at(which.name) = {std::move(text), true};
}

void flag_values::append(const flag& which, const std::string& text) {
  set(which, given(which.name) ? values_.at(which.name).text + "," + text : text);
}

void flag_values::set_list(const flag& which, std::vector<std::string> items) {
  set(which, boost::algorithm::join(items, ","));
  values_.at(which.name).items = std::move(items);
}

void flag_values::unset(const flag& which) {
  values_.at(which.name) = {std::string{which.preset}};
}

bool flag_values::given(std::string_view name) const {
  const auto found = values_.find(name);
  return found != values_.end() && found->second.is_given;
}

const std::string& flag_values::text(std::string_view name) const {
  return values_.at(name).text;
}

bool flag_values::boolean(std::string_view name) const {
  return parse_boolean(text(name)).value();
}

std::int64_t flag_values::integer(std::string_view name) const {
  return parse_integer(text(name)).value();
}

std::uint64_t flag_values::count(std::string_view name) const {
  return parse_count(text(name)).value();
}

std::uint64_t flag_values::bytes(std::string_view name) const {
  return parse_bytes(text(name)).value();
}

std::int64_t flag_values::signed_bytes(std::string_view name) const {
  return parse_signed_bytes(text(name)).value();
}

std::chrono::nanoseconds flag_values::duration(std::string_view name) const {
  return parse_duration(text(name)).value();
}

std::vector<std::string> flag_values::list(std::string_view name) const {
  const auto& found = values_.at(name);
  return found.items ? *found.items : split_list(found.text);
}

} // namespace troupe::cli
