#include "actors/runtime/log/output_sink.hpp"

#include "storage/fs/write_all.hpp"

#include <array>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <stdexcept>
#include <string>
#include <sys/stat.h>
#include <syslog.h>
#include <system_error>

#ifndef TROUPE_SHARED_CLIENT
#include <systemd/sd-daemon.h>

// Otherwise every journal entry would name this file as its source.
#define SD_JOURNAL_SUPPRESS_LOCATION
#include <systemd/sd-journal.h>
#endif

namespace troupe::log {

namespace {

// Both are indexed by level.
constexpr std::array level_colors{"\033[36m",   "\033[32m",   "\033[1;33m",
                                  "\033[1;31m", "\033[1;41m", "\033[1;41m"};
constexpr std::array journal_priorities{LOG_DEBUG, LOG_INFO, LOG_WARNING,
                                        LOG_ERR,   LOG_CRIT, LOG_CRIT};

/// Returns -1 if `name` is not a standard stream.
int standard_descriptor(const std::string& name) {
  if (name == "default" || name == "stderr")
    return STDERR_FILENO;
  return name == "stdout" ? STDOUT_FILENO : -1;
}

/// Returns whether systemd has connected the descriptor to the journal. See systemd.exec(5).
bool is_journal_stream(int descriptor) {
  const char* stream = std::getenv("JOURNAL_STREAM");
  struct stat status{};
  return stream != nullptr && fstat(descriptor, &status) == 0
         && stream == std::to_string(status.st_dev) + ':' + std::to_string(status.st_ino);
}

sink open_standard_stream(int descriptor, bool may_color) {
  // The journal removes the prefix.
  if (is_journal_stream(descriptor))
    return [=](const line& next) {
      const int priority = journal_priorities[static_cast<std::size_t>(next.at)];
      return write_all(descriptor, '<' + std::to_string(priority) + '>' + next.text + '\n');
    };
  const char* terminal = std::getenv("TERM");
  const bool colors = may_color && isatty(descriptor) == 1 && terminal != nullptr
                      && std::string_view{terminal} != "dumb";
  return [=](const line& next) {
    const auto* color = level_colors[static_cast<std::size_t>(next.at)];
    return write_all(descriptor, colors ? color + next.text + "\033[m\n" : next.text + '\n');
  };
}

sink open_journal() {
#ifdef TROUPE_SHARED_CLIENT
  throw std::runtime_error("log output systemd/journal: the shared client lacks it; use stderr");
#else
  if (sd_booted() <= 0)
    throw std::runtime_error("log output systemd/journal: this system does not run systemd");
  return [](const line& next) {
    return sd_journal_send("MESSAGE=%s", next.text.c_str(), "PRIORITY=%d",
                           journal_priorities[static_cast<std::size_t>(next.at)],
                           "SYSLOG_IDENTIFIER=troupe", nullptr)
           == 0;
  };
#endif
}

line_writer open_plain_file(const std::string& path) {
  std::error_code ignored;
  std::filesystem::create_directories(std::filesystem::path{path}.parent_path(), ignored);
  auto* opened = std::fopen(path.c_str(), "ae");
  if (const int error = errno; opened == nullptr)
    throw std::system_error{error, std::generic_category(), "log output " + path};
  const std::shared_ptr<std::FILE> file{opened, [](std::FILE* done) { std::fclose(done); }};
  return [file](std::string_view text) {
    if (!write_all(fileno(file.get()), text))
      throw std::system_error{errno, std::generic_category()};
  };
}

} // namespace

bool is_terminal(const std::string& name) {
  return isatty(standard_descriptor(name)) == 1;
}

sink open_sink(const std::string& name, bool may_color, const file_opener& open_file) {
  if (const int descriptor = standard_descriptor(name); descriptor >= 0)
    return open_standard_stream(descriptor, may_color);
  if (name == "systemd/journal")
    return open_journal();
  return [append = open_file ? open_file(name) : open_plain_file(name)](const line& next) {
    try {
      append(next.text + '\n');
      return true;
    } catch (const std::exception&) {
      // The full disk that fails this write may also be why the process is about to exit.
      if (next.at >= level::error)
        write_all(STDERR_FILENO, next.text + '\n');
      return false;
    }
  };
}

} // namespace troupe::log
