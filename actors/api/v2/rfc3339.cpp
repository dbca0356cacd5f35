#include "actors/api/v2/rfc3339.hpp"

#include <chrono>
#include <fmt/format.h>

namespace troupe::v2_http {

std::string rfc3339(std::int64_t unix_ns) {
  namespace chrono = std::chrono;
  constexpr std::int64_t second_ns = 1'000'000'000;
  const auto fraction = (unix_ns % second_ns + second_ns) % second_ns;
  const chrono::sys_seconds time{chrono::floor<chrono::seconds>(chrono::nanoseconds{unix_ns})};
  const auto day = chrono::floor<chrono::days>(time);
  const chrono::year_month_day date{day};
  const chrono::hh_mm_ss of_day{time - day};
  auto result =
    fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}", static_cast<int>(date.year()),
                static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                of_day.hours().count(), of_day.minutes().count(), of_day.seconds().count());
  if (fraction != 0) {
    result += fmt::format(".{:09}", fraction);
    result.resize(result.find_last_not_of('0') + 1);
  }
  return result + 'Z';
}

} // namespace troupe::v2_http
