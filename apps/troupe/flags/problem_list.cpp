#include "apps/troupe/flags/problem_list.hpp"

#include <algorithm>

namespace troupe::options {

problem_list problem_list::for_check() {
  problem_list result;
  result.collects_ = true;
  return result;
}

problem_list problem_list::for_file() {
  auto result = for_check();
  result.is_file_ = true;
  return result;
}

void problem_list::locate(const server_flag& which, std::size_t line) {
  lines_[which.name] = line;
  if (!which.successor.empty())
    lines_.emplace(which.successor, line);
}

void problem_list::add(std::size_t line, const std::string& text) {
  if (problems_.size() < max_reported)
    problems_.emplace_back(line, text);
  else
    ++omitted_;
}

void problem_list::mark_invalid(std::string_view flag_name) {
  if (const auto* which = find_flag(flag_name))
    invalid_.insert(which->name);
}

void problem_list::check(const std::vector<std::string_view>& flag_names,
                         const std::function<void()>& rule) {
  if (std::ranges::any_of(flag_names, [&](auto name) { return invalid_.contains(name); }))
    return;
  try {
    rule();
  } catch (const option_error& error) {
    if (!collects_)
      throw;
    const std::string text = error.what();
    auto suspects = flag_names;
    std::erase_if(suspects, [&](auto name) { return !lines_.contains(name); });
    if (suspects.empty())
      return add(0, text);
    const auto named = std::ranges::find_if(
      suspects, [&](auto name) { return text.find("--" + std::string{name}) != text.npos; });
    const auto blamed = named != suspects.end() ? *named : suspects.front();
    mark_invalid(blamed);
    add(lines_.at(blamed), text);
  }
}

std::vector<std::string> problem_list::texts() const {
  auto sorted = problems_;
  std::ranges::stable_sort(sorted, {}, [](const auto& one) { return one.first; });
  if (omitted_ > 0)
    sorted.emplace_back(0, std::to_string(omitted_) + " more errors");
  std::vector<std::string> result;
  for (const auto& [line, text] : sorted) {
    const auto place =
      "configuration file" + (line > 0 ? ", line " + std::to_string(line) : "") + ": ";
    result.push_back(is_file_ ? place + text : text);
  }
  return result;
}

} // namespace troupe::options
