#include "apps/troupe/options/log_options.hpp"

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

namespace troupe::options {

namespace {

log::level log_level_of(const settings& given) {
  const auto& text = given.text("log-level");
  const auto name = boost::algorithm::to_lower_copy(text);
  // etcd's logger has two more names.
  if (name == "warning")
    return log::level::warn;
  if (name == "dpanic")
    return log::level::panic;
  if (const auto level = log::parse_level(name))
    return *level;
  throw option_error(1, "unrecognized level: \"" + text
                          + "\"; --log-level must be debug, info, warn, error, panic or fatal");
}

/// As in etcd, an output that is listed twice gets each line once.
std::vector<std::string> log_outputs_of(const settings& given) {
  std::vector<std::string> result;
  for (auto& output : given.list("log-outputs")) {
    if (constexpr std::string_view scheme = "file://"; output.starts_with(scheme))
      output.erase(0, scheme.size());
    if (std::ranges::count(result, output) == 0)
      result.push_back(std::move(output));
  }
  return result;
}

void check_rotated_outputs(const settings& given) {
  auto files = log_outputs_of(given);
  for (const auto* stream : {"default", "stderr", "stdout", "systemd/journal"})
    std::erase(files, stream);
  std::error_code ignored;
  if (files.size() != 1 || std::filesystem::is_other(files.front(), ignored))
    throw option_error(1, "--log-outputs requires a single file path when --enable-log-rotation is "
                          "set (set to "
                            + given.text("log-outputs") + ")");
}

[[noreturn]] void refuse_rotation(const std::string& problem) {
  throw option_error(1, "invalid log rotation config in --log-rotation-config-json: " + problem);
}

std::uint64_t rotation_count(const std::string& key, const nlohmann::json& value,
                             std::uint64_t most) {
  if (!value.is_number_unsigned() || value.get<std::uint64_t>() > most)
    refuse_rotation("\"" + key + "\" must be an integer from 0 to " + std::to_string(most));
  return value.get<std::uint64_t>();
}

bool rotation_switch(const std::string& key, const nlohmann::json& value) {
  if (!value.is_boolean())
    refuse_rotation("\"" + key + "\" must be true or false");
  return value.get<bool>();
}

void add_rotation_key(const std::string& key, const nlohmann::json& value,
                      log::rotation_settings& result, std::vector<notice>& notices) {
  constexpr std::uint64_t most = 2'147'483'647;
  if (key == "maxsize") {
    if (const auto mebibytes = rotation_count(key, value, most); mebibytes > 0)
      result.max_bytes = mebibytes << 20;
  } else if (key == "maxage") {
    result.max_age = std::chrono::days{static_cast<std::int64_t>(rotation_count(key, value, most))};
  } else if (key == "maxbackups") {
    result.max_backups = rotation_count(key, value, most);
  } else if (key == "localtime") {
    result.local_time = rotation_switch(key, value);
  } else if (key == "compress") {
    result.compress = rotation_switch(key, value);
  } else if (key != "filename") { // As in etcd, --log-outputs overrides it.
    notices.push_back(
      {log::level::warn, "ignoring an unknown key in --log-rotation-config-json", {{"key", key}}});
  }
}

} // namespace

log::settings log_of(const settings& given) {
  log::settings result{.least = log_level_of(given), .outputs = log_outputs_of(given)};
  if (const auto& format = given.text("log-format"); !format.empty())
    result.shape = format == "json" ? log::format::json : log::format::console;
  return result;
}

std::optional<log::rotation_settings> log_rotation_of(const settings& given,
                                                      std::vector<notice>& notices) try {
  if (!given.boolean("enable-log-rotation"))
    return std::nullopt;
  check_rotated_outputs(given);
  const auto config = nlohmann::json::parse(given.text("log-rotation-config-json"), nullptr, false);
  if (!config.is_object() && !config.is_null())
    throw option_error(1, "improperly formatted log rotation config: --log-rotation-config-json "
                          R"(must be a JSON object, such as {"maxsize": 100, "maxbackups": 5})");
  log::rotation_settings result;
  for (const auto& item : config.items())
    if (!item.value().is_null())
      add_rotation_key(boost::algorithm::to_lower_copy(item.key()), item.value(), result, notices);
  return result;
} catch (const option_error& error) {
  notices.push_back({log::level::warn, "log rotation is disabled", {{"error", error.what()}}});
  return std::nullopt;
}

} // namespace troupe::options
