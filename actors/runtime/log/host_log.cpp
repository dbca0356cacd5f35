#include "actors/runtime/caf_logger.hpp"
#include "actors/runtime/callback_scope.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/log/log_sink.hpp"
#include "actors/runtime/log/protobuf_log.hpp"
#include "actors/runtime/text/json_string.hpp"

#include <condition_variable>
#include <cstdio>
#include <memory>
#include <mutex>
#include <string>
#include <troupe/log.hpp>
#include <utility>

namespace troupe {

namespace {

struct log_callback {
  std::function<void(const log_record&)> function;
  /// The last call threw.
  bool is_failing = false;
};

struct host_callback {
  /// Serializes the functions that select a destination. Taken before `mutex`.
  std::mutex selecting;
  /// Guards the members below. Not held during a call.
  std::mutex mutex;
  std::condition_variable call_ended;
  std::shared_ptr<log_callback> selected;
  bool is_running = false;
  /// The running callback is no longer the selected one.
  bool runs_replaced = false;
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

/// The log cannot report its own failure, so the first of a series goes to standard error.
bool try_call(log_callback& callback, const log_record& record) {
  try {
    callback.function(record);
    callback.is_failing = false;
  } catch (...) {
    if (!std::exchange(callback.is_failing, true))
      std::fprintf(stderr, "troupe: the log callback threw an exception: %s\n",
                   json_string(current_exception_text()).c_str());
  }
  return !callback.is_failing;
}

bool call_host(const log::line& line) {
  log_record record{.level = public_level(line.at), .message = line.text};
  for (const auto& [name, value] : line.fields)
    record.fields.push_back({name, value});
  const callback_scope scope;
  auto& host = current_callback();
  std::unique_lock lock{host.mutex};
  // The thread of an earlier destination may still be in a call.
  host.call_ended.wait(lock, [&] { return !host.is_running; });
  auto callback = host.selected;
  if (!callback)
    return false;
  host.is_running = true;
  lock.unlock();
  const bool succeeded = try_call(*callback, record);
  callback.reset();
  // As after a task of a `callback_queue`.
  release_caf_logger();
  lock.lock();
  host.is_running = false;
  host.runs_replaced = false;
  host.call_ended.notify_all();
  return succeeded;
}

/// Returns the previous callback, which the caller destroys without a lock.
std::shared_ptr<log_callback> replace_callback(std::function<void(const log_record&)> function) {
  auto next =
    function ? std::make_shared<log_callback>(log_callback{std::move(function)}) : nullptr;
  auto& host = current_callback();
  const std::scoped_lock lock{host.mutex};
  host.runs_replaced = host.is_running;
  return std::exchange(host.selected, std::move(next));
}

void await_replaced_callback() {
  auto& host = current_callback();
  std::unique_lock lock{host.mutex};
  if (!callback_scope::is_active())
    host.call_ended.wait(lock, [&] { return !host.runs_replaced; });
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
  std::unique_lock lock{current_callback().selecting};
  log::flush();
  const auto previous = replace_callback(std::move(callback));
  log::configure_sink(internal_level(level), call_host);
  lock.unlock();
  await_replaced_callback();
}

void log_to_outputs(log_level level, std::vector<std::string> outputs, log_format format) {
  std::unique_lock lock{current_callback().selecting};
  log::configure({.least = internal_level(level),
                  .shape = internal_format(format),
                  .outputs = std::move(outputs)});
  const auto previous = replace_callback(nullptr);
  lock.unlock();
  await_replaced_callback();
}

void disable_log() {
  log_to_outputs(log_level::fatal, {});
}

void capture_dependency_logs() {
#ifndef TROUPE_SHARED_CLIENT
  log::take_over_from_protobuf();
#endif
}

} // namespace troupe
