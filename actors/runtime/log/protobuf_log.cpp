#include "actors/runtime/log/protobuf_log.hpp"

#include "actors/runtime/log/log.hpp"

#include <google/protobuf/stubs/common.h>
#include <string>

#if GOOGLE_PROTOBUF_VERSION >= 4022000

// These versions write to Abseil's log, which belongs to the host program.
void troupe::log::take_over_from_protobuf() {}

#else

#include <google/protobuf/stubs/logging.h>

namespace troupe::log {

namespace {

level level_of(google::protobuf::LogLevel theirs) {
  switch (theirs) {
  case google::protobuf::LOGLEVEL_INFO:
    return level::info;
  case google::protobuf::LOGLEVEL_WARNING:
    return level::warn;
  case google::protobuf::LOGLEVEL_ERROR:
    return level::error;
  case google::protobuf::LOGLEVEL_FATAL:
    return level::fatal;
  }
  return level::error;
}

void write_line(google::protobuf::LogLevel theirs, const char* file, int line,
                const std::string& text) {
  write(level_of(theirs), "protobuf",
        {{"text", text}, {"source", std::string{file} + ":" + std::to_string(line)}});
}

} // namespace

void take_over_from_protobuf() {
  google::protobuf::SetLogHandler(write_line);
}

} // namespace troupe::log

#endif
