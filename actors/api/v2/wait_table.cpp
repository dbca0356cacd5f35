#include "actors/api/v2/wait_table.hpp"

namespace troupe::v2_http {

void wait_table::add(std::uint64_t number, const wait_options& wait) {
  waits_[wait.path][number] = wait.recursive;
}

void wait_table::remove(std::uint64_t number, const wait_options& wait) {
  const auto found = waits_.find(wait.path);
  if (found != waits_.end() && found->second.erase(number) != 0 && found->second.empty())
    waits_.erase(found);
}

std::vector<std::uint64_t> wait_table::woken_by(const v2::change& change) const {
  std::vector<std::uint64_t> woken;
  if (waits_.empty() || change.event.refresh())
    return woken;
  std::string_view path = change.event.node().key();
  collect(path, false, woken);
  for (auto slash = path.rfind('/');
       slash != std::string_view::npos && !path.substr(slash).starts_with("/_");
       slash = path.rfind('/')) {
    path = path.substr(0, slash);
    collect(path.empty() ? "/" : path, true, woken);
  }
  for (const auto& removed : change.removed)
    collect(removed, false, woken);
  return woken;
}

void wait_table::collect(std::string_view path, bool only_recursive,
                         std::vector<std::uint64_t>& to) const {
  const auto found = waits_.find(path);
  if (found == waits_.end())
    return;
  for (const auto& [number, recursive] : found->second)
    if (recursive || !only_recursive)
      to.push_back(number);
}

} // namespace troupe::v2_http
