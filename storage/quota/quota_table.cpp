#include "storage/quota/quota_table.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::quota {

namespace {

/// Returns the size of the key's folder, or 0 if it has none. @pre `key` starts with the head.
std::size_t folder_size(std::string_view key, std::string_view prefix, std::size_t head_size) {
  if (prefix.size() == head_size)
    return head_size;
  const auto tail = prefix.substr(head_size + 1);
  const auto name_end = key.find('/', head_size);
  const bool matches = name_end != std::string_view::npos && key.substr(name_end).starts_with(tail)
                       && name_end + tail.size() <= max_folder_bytes;
  return matches ? name_end + tail.size() : 0;
}

} // namespace

std::string problem_of(const troupepb::Quota& quota) {
  const auto& prefix = quota.prefix();
  const auto star = prefix.find('*');
  if (prefix.empty())
    return "the prefix is empty; --quota-backend-bytes limits the whole store";
  if (prefix.size() > max_folder_bytes)
    return "the prefix is longer than 1024 bytes";
  if (star != prefix.rfind('*'))
    return "the prefix has more than one *";
  if (star != std::string::npos
      && ((star > 0 && prefix[star - 1] != '/') || prefix[star + 1] != '/'))
    return "a * must stand for a whole folder, as in /registry/*/";
  constexpr auto max_limit = std::int64_t{1} << 56;
  if (std::min(quota.max_bytes(), quota.max_keys()) < 0
      || std::max(quota.max_bytes(), quota.max_keys()) > max_limit)
    return "a limit is negative or above 2^56";
  return {};
}

quota_table::quota_table(const google::protobuf::RepeatedPtrField<troupepb::Quota>& quotas) {
  for (const auto& each : quotas)
    set(each);
}

void quota_table::set(const troupepb::Quota& quota) {
  const auto [stored, is_new] = quotas_.insert_or_assign(quota.prefix(), quota);
  const auto text = head_of(quota.prefix());
  const auto [own, is_new_head] = heads_.try_emplace(text, head{.outer = longest_head(text)});
  const auto relink_inner_heads = [&](const auto* from, const auto* to) {
    for (auto it = std::next(own); it != heads_.end() && it->first.starts_with(text); ++it)
      if (it->second.outer == from)
        it->second.outer = to;
  };
  if (is_new_head)
    relink_inner_heads(own->second.outer, &*own);
  auto& all = own->second.quotas;
  if (is_new)
    all.insert(std::ranges::lower_bound(all, quota.prefix(), {}, &troupepb::Quota::prefix),
               &stored->second);
  if (limits_of(&quota) != limits_of(nullptr))
    return;
  std::erase(all, &stored->second);
  quotas_.erase(stored);
  if (all.empty()) {
    relink_inner_heads(&*own, own->second.outer);
    heads_.erase(own);
  }
}

quota_table quota_table::part_for(const std::vector<std::string>& prefixes) const {
  quota_table part;
  const auto copy = [&](const std::pair<const std::string, head>& each) {
    if (!part.heads_.contains(each.first))
      for (const auto* quota : each.second.quotas)
        part.set(*quota);
  };
  for (const auto& prefix : prefixes) {
    for (const auto* at = longest_head(prefix); at != nullptr; at = at->second.outer)
      copy(*at);
    for (auto it = heads_.upper_bound(prefix); it != heads_.end() && it->first.starts_with(prefix);
         ++it)
      copy(*it);
  }
  return part;
}

// Each head that the key starts with is also a start of the greatest head up to the key.
auto quota_table::longest_head(std::string_view key) const
  -> const std::pair<const std::string, head>* {
  const auto above = heads_.upper_bound(key);
  const auto* found = above == heads_.begin() ? nullptr : &*std::prev(above);
  while (found != nullptr && !key.starts_with(found->first))
    found = found->second.outer;
  return found;
}

auto quota_table::folders_of(std::string_view key) const
  -> boost::container::small_vector<match, 4> {
  boost::container::small_vector<match, 4> matches;
  for (const auto* at = longest_head(key); at != nullptr; at = at->second.outer)
    for (const auto* quota : at->second.quotas)
      if (const auto folder = key.substr(0, folder_size(key, quota->prefix(), at->first.size()));
          !folder.empty() && std::ranges::count(matches, folder, &match::folder) == 0)
        matches.push_back({folder, quota});
  return matches;
}

const troupepb::Quota* quota_table::quota_of(std::string_view folder) const {
  for (const auto& each : folders_of(folder))
    if (each.folder == folder)
      return each.quota;
  return nullptr;
}

} // namespace troupe::quota
