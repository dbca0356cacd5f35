#include "actors/cli/go_arguments.hpp"

#include <boost/program_options/options_description.hpp>
#include <boost/program_options/parsers.hpp>

namespace troupe::cli {

namespace {

namespace po = boost::program_options;

/// Reads -NAME or --NAME, with an optional =VALUE.
go_argument read_flag(const std::string& word) {
  const auto equals = word.find('=');
  go_argument result{
    .word = word, .is_flag = true, .name = word.substr(0, equals).substr(word[1] == '-' ? 2 : 1)};
  if (equals != std::string::npos)
    result.value = word.substr(equals + 1);
  return result;
}

} // namespace

std::vector<go_argument>
split_go_arguments(std::span<const std::string> words,
                   const std::function<bool(const go_argument&)>& takes_value) {
  std::size_t escaped = 0;
  const auto go_style = [&](std::vector<std::string>& rest) -> std::vector<po::option> {
    if (rest[0] == "--")
      escaped = rest.size() - 1;
    if (rest[0] == "--" || rest[0].size() < 2 || rest[0][0] != '-')
      return {};
    const auto flag = read_flag(rest[0]);
    const auto end = rest.begin() + (!flag.value && rest.size() > 1 && takes_value(flag) ? 2 : 1);
    const po::option result{flag.word, std::vector(rest.begin() + 1, end)};
    rest.erase(rest.begin(), end);
    return {result};
  };
  const po::options_description checked_by_caller;
  const auto parsed = po::command_line_parser(std::vector(words.begin(), words.end()))
                        .options(checked_by_caller)
                        .allow_unregistered()
                        .extra_style_parser(go_style)
                        .run();
  std::vector<go_argument> result;
  for (const auto& option : parsed.options) {
    if (option.string_key.empty()) {
      result.push_back(
        {.word = option.value[0], .is_escaped = result.size() + escaped >= parsed.options.size()});
      continue;
    }
    result.push_back(read_flag(option.string_key));
    if (!option.value.empty())
      result.back().value = option.value[0];
  }
  return result;
}

} // namespace troupe::cli
