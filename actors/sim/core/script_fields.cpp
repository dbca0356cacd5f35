#include "actors/sim/core/script_fields.hpp"

#include "actors/cli/value_text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <ranges>
#include <set>

namespace troupe::sim {

namespace {

/// Quotes input for an error message, which stays one short line.
std::string quote_input(std::string_view text) {
  constexpr std::size_t longest = 60;
  std::string result{text.substr(0, longest)};
  std::ranges::replace_if(result, [](unsigned char byte) { return byte < ' ' || byte > '~'; }, '?');
  return "'" + result + (text.size() > longest ? "...'" : "'");
}

} // namespace

std::int64_t parse_script_number(std::string_view what, std::string_view text,
                                 const number_format& format) {
  if (format.word_value && text == format.word)
    return *format.word_value;
  const auto number = cli::parse_number<std::int64_t>(text);
  if (number && *number >= format.least && *number <= format.most)
    return *number;
  throw fault_text_error{fmt::format("{} must be {}{}an integer from {} to {}, not {}", what,
                                     format.word, format.word_value ? " or " : "", format.least,
                                     format.most, quote_input(text))};
}

std::size_t index_of_name(std::string_view what, std::string_view name,
                          const std::vector<std::string_view>& names) {
  if (const auto found = std::ranges::find(names, name); found != names.end())
    return static_cast<std::size_t>(found - names.begin());
  throw fault_text_error{fmt::format("unknown {} {}; expected one of {}", what, quote_input(name),
                                     fmt::join(names, ", "))};
}

void read_fields(const script_entry& entry, const std::vector<script_field>& fields) {
  std::set<std::string_view> given;
  for (const auto word : entry.fields) {
    const auto name = word.substr(0, word.find('='));
    const auto field = std::ranges::find_if(
      fields, [&](const script_field& each) { return each.name == name || each.alias == name; });
    if (field == fields.end() || name == word)
      throw fault_text_error{
        fmt::format("unexpected {}; {} takes {}{}", quote_input(word), entry.kind,
                    fields.empty() ? "no fields" : "FIELD=VALUE with the fields ",
                    fmt::join(std::views::transform(fields, &script_field::name), ", "))};
    if (!given.insert(field->name).second)
      throw fault_text_error{fmt::format("{}= is given twice", field->name)};
    field->read(word.substr(name.size() + 1));
  }
}

std::string print_fields(std::string_view kind, const std::vector<script_field>& fields) {
  std::string result{kind};
  for (const auto& field : fields)
    if (!field.text.empty())
      result += fmt::format(" {}={}", field.name, field.text);
  return result;
}

} // namespace troupe::sim
