#include "actors/relay/relay_path.hpp"

#include <algorithm>
#include <fmt/format.h>

namespace troupe::relays {

namespace {

constexpr std::size_t id_digits = 16;

std::string cycle_text(std::string_view id) {
  return fmt::format("{}cycle: the call has already passed relay {}", relay_error_prefix, id);
}

std::string too_many_hops_text() {
  return fmt::format("{}the call would pass more than {} relays", relay_error_prefix,
                     max_relay_hops);
}

} // namespace

std::string make_relay_id(std::uint64_t random) {
  return fmt::format("{:016x}", random);
}

std::string check_relay_path(std::string_view path, std::string_view id) {
  for (std::size_t hops = 1; !path.empty(); ++hops) {
    const auto passed = path.substr(0, path.find(','));
    if (passed.size() != id_digits || passed.find_first_not_of("0123456789abcdef") != passed.npos)
      return fmt::format("{}malformed metadata {}", relay_error_prefix, relay_path_key);
    if (passed == id)
      return cycle_text(id);
    if (hops >= max_relay_hops)
      return too_many_hops_text();
    path.remove_prefix(std::min(path.size(), id_digits + 1));
  }
  return {};
}

bool reports_cycle(std::string_view refusal, std::string_view id) {
  return refusal == cycle_text(id) || refusal == too_many_hops_text();
}

} // namespace troupe::relays
