#include "actors/runtime/log/log.hpp"
#include "actors/runtime/log/log_sink.hpp"
#include "actors/runtime/log/protobuf_log.hpp"

#include <mutex>
#include <string>
#include <troupe/log.hpp>
#include <utility>

namespace troupe {

namespace {

struct host_callback {
  /// Serializes the functions that select a destination. Taken before `mutex`.
  std::mutex selecting;
  /// Held during each call, so that replacing the callback waits for the running one.
  std::mutex mutex;
  std::function<void(const log_record&)> function;
};

/// Never destroyed: a node with static storage duration logs while the process exits.
host_callback& current_callback() {
  static auto& instance = *new host_callback;
  return instance;
}

log::level internal_level(log_level level) {
  switch (level) {
  case log_level::debug:
    return log::level::debug;
  case log_level::info:
    return log::level::info;
  case log_level::warn:
    return log::level::warn;
  case log_level::error:
    return log::level::error;
  default:
    return log::level::fatal;
  }
}

log_level public_level(log::level level) {
  for (const auto one : {log_level::debug, log_level::info, log_level::warn, log_level::error})
    if (internal_level(one) == level)
      return one;
  return log_level::fatal;
}

log::format internal_format(log_format format) {
  switch (format) {
  case log_format::json:
    return log::format::json;
  case log_format::console:
    return log::format::console;
  default:
    return log::format::automatic;
  }
}

bool call_host(const log::line& line) {
  log_record record{.level = public_level(line.at), .message = line.text};
  for (const auto& [name, value] : line.fields)
    record.fields.push_back({name, value});
  auto& callback = current_callback();
  const std::scoped_lock lock{callback.mutex};
  if (!callback.function)
    return false;
  try {
    callback.function(record);
  } catch (...) { // NOLINT(bugprone-empty-catch): a failed log call must not stop a node.
  }
  return true;
}

void replace_callback(std::function<void(const log_record&)> function) {
  auto& callback = current_callback();
  const std::scoped_lock lock{callback.mutex};
  callback.function = std::move(function);
}

} // namespace

std::string_view to_string(log_level level) {
  switch (level) {
  case log_level::debug:
    return "debug";
  case log_level::info:
    return "info";
  case log_level::warn:
    return "warn";
  case log_level::error:
    return "error";
  default:
    return "fatal";
  }
}

void log_to_callback(log_level level, std::function<void(const log_record&)> callback) {
  const std::scoped_lock lock{current_callback().selecting};
  log::flush();
  replace_callback(std::move(callback));
  log::configure_sink(internal_level(level), call_host);
}

void log_to_outputs(log_level level, std::vector<std::string> outputs, log_format format) {
  const std::scoped_lock lock{current_callback().selecting};
  log::configure({.least = internal_level(level),
                  .shape = internal_format(format),
                  .outputs = std::move(outputs)});
  replace_callback(nullptr);
}

void disable_log() {
  log_to_outputs(log_level::fatal, {});
}

void capture_dependency_logs() {
  log::take_over_from_protobuf();
}

} // namespace troupe
