#include "apps/troupectl/text/json_line.hpp"

#include "actors/runtime/text/base64.hpp"
#include "actors/runtime/text/lower_case.hpp"
#include "actors/runtime/text/nearest.hpp"
#include "actors/runtime/text/utf8.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "apps/troupectl/text/safe_text.hpp"

#include <algorithm>
#include <cctype>
#include <nlohmann/json.hpp>

namespace troupe::ctl {

namespace {

using nlohmann::json;
using nlohmann::ordered_json;

ordered_json value_of(std::string_view bytes, bool all_base64 = false) {
  if (!all_base64 && is_utf8(bytes))
    return std::string{bytes};
  auto marked = ordered_json::object();
  marked["base64"] = encode_base64(bytes);
  return marked;
}

/// What a terminal might obey is written as \u....
std::string dumped(const ordered_json& value) {
  constexpr int one_line = -1;
  auto text = value.dump(one_line);
  return is_safe(text) ? text : value.dump(one_line, ' ', true);
}

std::string bytes_of(const json& line, const char* name, bool base64) {
  const auto& value = line.at(name);
  if (value.is_string()) {
    const auto& text = value.get_ref<const std::string&>();
    auto decoded = base64 ? decode_canonical_base64(text) : text;
    if (!decoded)
      throw bad_line('"' + std::string{name} + "\" is not base64, but --base64 is set");
    return std::move(*decoded);
  }
  if (!value.is_object() || value.size() != 1 || !value.contains("base64")
      || !value["base64"].is_string())
    throw bad_line('"' + std::string{name} + R"(" is neither a string nor {"base64":"..."})");
  if (auto bytes = decode_base64(value["base64"].get_ref<const std::string&>()))
    return std::move(*bytes);
  throw bad_line('"' + std::string{name} + "\" is not base64 with padding and without white space");
}

std::int64_t number_of(const json& line, const char* name) {
  auto found = line.find(name);
  if (found == line.end())
    return 0;
  if (!found->is_number_integer())
    throw bad_line('"' + std::string{name} + "\" is not an integer");
  return found->get<std::int64_t>();
}

std::int64_t lease_of(const json& line) {
  auto found = line.find("lease");
  if (found == line.end())
    return 0;
  // etcdctl writes the ID as a number.
  if (found->is_number_integer())
    return found->get<std::int64_t>();
  auto id = found->is_string() ? go::parse_uint(found->get<std::string>(), 16)
                               : go::parsed_number<std::uint64_t>{0, "none"};
  if (!id.problem.empty())
    throw bad_line(R"("lease" is not an ID in hexadecimal)");
  return static_cast<std::int64_t>(id.value);
}

json parse_record(std::string_view text) try {
  int tokens = 0;
  return json::parse(text, [&](int depth, json::parse_event_t event, const json& parsed) {
    if (depth == 1 && event == json::parse_event_t::key && parsed == "kvs")
      throw bad_line(
        "this is a whole response of 'get -w json', not one of its records; extract them "
        "with jq -c '.kvs[]' and import them with --base64");
    if (++tokens > 1000)
      throw bad_line("not a record: it has over 1,000 names, values and brackets");
    return true;
  });
} catch (const json::parse_error& error) {
  if (!is_utf8(text))
    throw bad_line(
      R"(not UTF-8; convert the input with iconv, or write binary data as {"base64":"..."})");
  const bool ends_early = error.byte > text.size();
  throw bad_line(ends_early ? "not JSON" : "not JSON at byte " + std::to_string(error.byte));
} catch (const json::out_of_range&) {
  throw bad_line("a number is out of range");
}

/// Ignoring a misspelt "value" would store an empty value.
void refuse_unknown_fields(const json& record) {
  static const std::vector<std::string_view> fields{
    "key", "value", "lease", "ttl", "create_revision", "mod_revision", "version"};
  for (const auto& field : record.items()) {
    if (std::ranges::find(fields, field.key()) != fields.end())
      continue;
    constexpr std::size_t max_shown_bytes = 64;
    const auto name = field.key().substr(0, max_shown_bytes);
    const auto meant = options::nearest(lower_case(name), fields);
    throw bad_line("unknown field " + go::quote(name)
                   + (meant.empty() ? R"(; expected "key", "value", "lease" or "ttl")"
                                    : "; did you mean " + go::quote(meant) + "?"));
  }
}

} // namespace

std::string readable_json(std::string_view bytes) {
  return dumped(value_of(bytes));
}

std::string json_line(const exported_key& one, bool all_base64) {
  ordered_json line{{"key", value_of(one.key, all_base64)},
                    {"value", value_of(one.value, all_base64)}};
  if (one.lease != 0)
    line["lease"] = go::hex(static_cast<std::uint64_t>(one.lease));
  if (one.lease != 0 && one.ttl_seconds)
    line["ttl"] = *one.ttl_seconds;
  line["create_revision"] = one.create_revision;
  line["mod_revision"] = one.mod_revision;
  line["version"] = one.version;
  return dumped(line);
}

exported_key parse_json_line(std::string_view text, bool base64) {
  const auto line = parse_record(text);
  if (line.is_object())
    refuse_unknown_fields(line);
  if (!line.is_object() || !line.contains("key"))
    throw bad_line(R"(not an object with a "key")");
  exported_key result;
  result.key = bytes_of(line, "key", base64);
  if (result.key.empty())
    throw bad_line(R"("key" is empty)");
  if (line.contains("value"))
    result.value = bytes_of(line, "value", base64);
  result.lease = lease_of(line);
  if (line.contains("ttl"))
    result.ttl_seconds = number_of(line, "ttl");
  result.create_revision = number_of(line, "create_revision");
  result.mod_revision = number_of(line, "mod_revision");
  result.version = number_of(line, "version");
  return result;
}

} // namespace troupe::ctl
