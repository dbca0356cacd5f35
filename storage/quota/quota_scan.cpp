#include "storage/quota/quota_scan.hpp"

#include "storage/engine/read_error.hpp"

#include <utility>

namespace troupe::quota {

quota_scan::quota_scan(std::shared_ptr<const mvcc::pinned> state, const quota_table& table,
                       std::vector<std::string> prefixes)
    : state_{std::move(state)}, table_{table.part_for(prefixes)}, prefixes_{std::move(prefixes)},
      versions_{state_->state().compacted}, result_{state_->state().compacted} {}

std::optional<scan_result> quota_scan::step(std::size_t max_versions) {
  for (std::size_t read = 0; read < max_versions && !prefixes_.empty(); ++read) {
    const auto range = mvcc::key_range::with_prefix(prefixes_.back());
    const auto visit = [&](std::string_view key, std::int64_t at,
                           std::optional<std::string_view> record) {
      if (read++ >= max_versions && versions_.is_new_key(key))
        rest_ = key;
      else
        add(key, versions_.add(key, at, record));
      return !rest_;
    };
    try {
      state_->view().heads().visit_all_versions(
        std::exchange(rest_, std::nullopt).value_or(range.begin), range.end, /*fill_cache=*/false,
        visit);
    } catch (const storage::read_error&) {
      // The rest of the prefix is not counted: waiting for a repair would hold back compaction.
      result_.unreadable_prefixes.insert(prefixes_.back());
      rest_.reset();
    }
    if (!rest_)
      prefixes_.pop_back();
  }
  return prefixes_.empty() ? std::optional{std::move(result_)} : std::nullopt;
}

void quota_scan::add(std::string_view key, const read::key_usage& version) {
  if (version.live.count + version.history.count == 0)
    return;
  const auto history_bytes = static_cast<std::int64_t>(version.history.bytes);
  const folder_usage usage{static_cast<std::int64_t>(version.live.count),
                           static_cast<std::int64_t>(version.live.bytes) + history_bytes,
                           history_bytes};
  auto& folders = result_.folders;
  for (const auto& [folder, quota] : table_.folders_of(key)) {
    // A shorter folder has keys that the scan does not read.
    if (folder.size() < prefixes_.back().size())
      continue;
    if (const auto found = folders.find(folder); found != folders.end())
      found->second += usage;
    else if (found_counts_[quota]++ < max_folders)
      folders.emplace(folder, usage);
    else
      result_.overflowing_quotas.insert(quota->prefix());
  }
}

} // namespace troupe::quota
