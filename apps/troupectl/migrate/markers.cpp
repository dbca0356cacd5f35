#include "apps/troupectl/migrate/markers.hpp"

#include "storage/backup/sha256.hpp"

#include <algorithm>

namespace troupe::ctl {

namespace {

constexpr int marker_state_bits = 24;
constexpr std::uint64_t marker_state_mask = (std::uint64_t{1} << marker_state_bits) - 1;
constexpr std::uint64_t marker_tag_mask = ~std::uint64_t{0} << (marker_state_bits + 2);

/// Returns 63 bits, because etcd 3.4 mishandles negative lease IDs.
std::uint64_t marker_hash(std::string_view text) {
  troupe::backup::sha256 hash;
  hash.add(text);
  std::uint64_t number = 0;
  for (const char byte : hash.digest())
    number = number << 8 | static_cast<std::uint8_t>(byte);
  return number >> 1;
}

} // namespace

migration_markers::migration_markers(const restore_order& order) {
  auto cluster = marker_hash(order.cluster_token);
  for (const auto& one : order.initial_cluster)
    for (const auto& url : one.peer_urls)
      cluster += marker_hash(one.name + "=" + url);
  const auto tag_of = [&](const std::string& name) {
    return marker_hash(std::to_string(cluster) + "/" + name) & marker_tag_mask;
  };
  for (const auto& one : order.initial_cluster)
    members_.push_back({one.name, tag_of(one.name)});
  own_tag_ = tag_of(order.name);
}

std::uint64_t migration_markers::own(stage reached, std::string_view state) const {
  return own_tag_ | static_cast<std::uint64_t>(reached) << marker_state_bits
         | (marker_hash(state) & marker_state_mask);
}

bool migration_markers::contains(std::uint64_t id) const {
  return std::ranges::count(members_, id & marker_tag_mask, &member::tag) > 0;
}

migration_markers::stage migration_markers::stage_of(std::uint64_t marker) {
  return static_cast<stage>((marker & ~marker_tag_mask) >> marker_state_bits);
}

migration_markers::tally migration_markers::compare(const std::vector<std::uint64_t>& ids,
                                                    std::uint64_t own) const {
  tally result;
  for (const auto& one : members_) {
    const auto expected = one.tag | (own & ~marker_tag_mask);
    if (std::ranges::count(ids, expected) > 0)
      continue;
    const bool reached = std::ranges::any_of(
      ids, [&](std::uint64_t id) { return (id ^ expected) <= marker_state_mask; });
    auto& names = reached ? result.different : result.missing;
    names += (names.empty() ? "" : ", ") + one.name;
  }
  return result;
}

} // namespace troupe::ctl
