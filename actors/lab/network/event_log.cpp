#include "actors/lab/network/event_log.hpp"

#include <chrono>
#include <fmt/format.h>
#include <ostream>

namespace troupe::lab::detail {

void event_log::print(std::string_view kind, std::string_view text) {
  using namespace std::chrono;
  const std::scoped_lock lock{mutex_};
  const auto now = floor<milliseconds>(system_clock::now());
  const hh_mm_ss time{now - floor<days>(now)};
  out_ << escape_control_characters(
    fmt::format("{:02}:{:02}:{:02}.{:03} {} {:<7} {}", time.hours().count(), time.minutes().count(),
                time.seconds().count(), time.subseconds().count(), node_, kind, text))
       << '\n'
       << std::flush;
}

std::string escape_control_characters(std::string_view text) {
  std::string result;
  for (const char character : text) {
    if (const auto code = static_cast<unsigned char>(character); code < 0x20 || code == 0x7f)
      result += fmt::format("\\x{:02x}", code);
    else
      result += character;
  }
  return result;
}

} // namespace troupe::lab::detail
