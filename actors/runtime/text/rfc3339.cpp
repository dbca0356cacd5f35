#include "actors/runtime/text/rfc3339.hpp"

#include <ctime>
#include <fmt/format.h>

namespace troupe {

std::string rfc3339(std::int64_t unix_seconds) {
  const std::time_t seconds = unix_seconds;
  std::tm parts{};
  gmtime_r(&seconds, &parts);
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}Z", parts.tm_year + 1900, parts.tm_mon + 1,
                     parts.tm_mday, parts.tm_hour, parts.tm_min, parts.tm_sec);
}

std::string rfc3339_nano(std::int64_t unix_ns) {
  constexpr std::int64_t second_ns = 1'000'000'000;
  const auto rest = unix_ns % second_ns;
  auto result = rfc3339(unix_ns / second_ns - (rest < 0 ? 1 : 0));
  if (rest != 0) {
    const auto fraction = fmt::format(".{:09}", rest < 0 ? rest + second_ns : rest);
    result.insert(result.size() - 1, fraction, 0, fraction.find_last_not_of('0') + 1);
  }
  return result;
}

} // namespace troupe
