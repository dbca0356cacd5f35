#include "storage/quota/quota_report.hpp"

#include "storage/quota/quota_table.hpp"

#include <string>

namespace troupe::quota {

namespace {

std::string advice_for(const troupepb::QuotaUsage& folder) {
  const auto is_near = [](std::int64_t used, std::int64_t limit) {
    return limit > 0 && used * 5 >= limit * 4;
  };
  const auto& limits = folder.quota();
  if (!is_near(folder.bytes(), limits.max_bytes()))
    return "It has too many keys. Delete some, or have an administrator raise the quota.";
  std::string advice = "Its history fills it, until the next compaction.";
  if (folder.bytes() - folder.history_bytes() >= limits.max_bytes()
      || folder.history_bytes() < folder.bytes() / 4)
    advice = "Its keys fill it. Delete some; the next compaction frees their space.";
  return advice
         + " If you need old values back, run 'troupectl undo' before that. An administrator can "
           "compact now, or raise the quota.";
}

} // namespace

troupepb::ListQuotasResponse visible_part(const troupepb::ListQuotasResponse& report,
                                          const auth::permissions& granted, int most,
                                          std::string_view prefix) {
  constexpr int max_advised_folders = 20;
  const auto is_visible = [&](const std::string& folder) {
    const auto range = mvcc::key_range::with_prefix(folder);
    return granted.unrestricted || granted.readable.overlaps(range)
           || granted.writable.overlaps(range);
  };
  troupepb::ListQuotasResponse part;
  part.set_measuring(report.measuring());
  part.set_revision(report.revision());
  for (const auto& each : report.quotas())
    if (is_visible(head_of(each.prefix())))
      *part.add_quotas() = each;
  for (const auto& each : report.overflowing_quotas())
    if (is_visible(head_of(each)))
      part.add_overflowing_quotas(each);
  part.set_too_many_folders(!part.overflowing_quotas().empty());
  for (const auto& each : report.folders())
    if (part.folders_size() < most
        && (each.folder().starts_with(prefix) || prefix.starts_with(each.folder()))
        && is_visible(each.folder())) {
      auto& shown = *part.add_folders() = each;
      if (part.folders_size() <= max_advised_folders && each.percent() >= 80)
        shown.set_advice(advice_for(each));
    }
  return part;
}

} // namespace troupe::quota
