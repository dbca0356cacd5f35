#include "actors/cli/go_arguments.hpp"

namespace troupe::cli {

std::vector<go_argument>
split_go_arguments(std::span<const std::string> words,
                   const std::function<bool(const go_argument&)>& takes_value) {
  std::vector<go_argument> result;
  bool escaped = false;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const auto& word = words[i];
    if (word == "--" && !escaped) {
      escaped = true;
      continue;
    }
    auto& argument = result.emplace_back();
    argument.word = word;
    argument.is_escaped = escaped;
    argument.is_flag = !escaped && word.size() > 1 && word[0] == '-';
    if (!argument.is_flag)
      continue;
    const auto equals = word.find('=');
    argument.name = word.substr(0, equals).substr(word[1] == '-' ? 2 : 1);
    if (equals != std::string::npos)
      argument.value = word.substr(equals + 1);
    else if (i + 1 < words.size() && takes_value(argument))
      argument.value = words[++i];
  }
  return result;
}

} // namespace troupe::cli
