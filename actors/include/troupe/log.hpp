#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

/// Selects where the log of all nodes, relays and clients in this process goes. The default is
/// standard error at level `info`. The functions are thread-safe and can be called at any time.
namespace troupe {

/// No level ends the process.
enum class log_level : std::uint8_t { debug, info, warn, error, fatal };

/// Returns "debug", "info", "warn", "error" or "fatal".
std::string_view to_string(log_level level);

struct log_field {
  std::string name;
  /// Text is not escaped and can hold any bytes. Numbers, booleans and lists are written as JSON,
  /// and durations like "150.1ms".
  std::string value;
};

struct log_record {
  log_level level = log_level::info;
  /// Constant text. The details are in `fields`.
  std::string message;
  std::vector<log_field> fields;
};

/// Sends the records of `level` and above to `callback` and nowhere else.
///
/// While the callback is slow or blocked, records are buffered up to a limit and then dropped. Any
/// of the three functions that select a destination ends it; call one before destroying anything
/// that it uses. See "Threads and callbacks" in docs/develop/library.md.
void log_to_callback(log_level level, std::function<void(const log_record&)> callback);

/// `automatic` is `console` on a terminal and `json` elsewhere.
enum class log_format : std::uint8_t { automatic, json, console };

/// Writes the records of `level` and above to each output, as the server's --log-outputs does:
/// "stderr", "stdout", "systemd/journal", or the path of a file to append to.
/// @throws std::runtime_error if an output cannot be opened. The previous destination then stays.
void log_to_outputs(log_level level, std::vector<std::string> outputs = {"stderr"},
                    log_format format = log_format::automatic);

/// Discards all records.
void disable_log();

/// Turns the messages of Protobuf, which otherwise go to standard error, into records of this log.
/// Replaces its log handler for the whole process, so call it before using Protobuf.
void capture_dependency_logs();

} // namespace troupe
