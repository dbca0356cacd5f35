#include "apps/troupectl/backup/backup_catalog.hpp"

#include "apps/troupectl/backup/backup_clock.hpp"
#include "apps/troupectl/command_line/time_text.hpp"

#include <algorithm>
#include <utility>

namespace troupe::ctl {

namespace {

/// Returns the header of the last readable segment up to `number`, or an empty one. Stores the
/// first error in `damage`, unless that has one.
troupepb::SegmentHeader last_readable(backup_files& files, std::uint64_t number,
                                      std::string& damage) {
  for (; number > 0; number = files.last_segment_before(number)) {
    try {
      return files.read_header(number);
    } catch (const backup_damaged& error) {
      if (damage.empty())
        damage = error.what();
    }
  }
  return {};
}

backup_catalog read_catalog_until(backup_files& files, const std::vector<std::string>& markers) {
  backup_catalog catalog;
  catalog.tail = read_tail(files);
  auto& spans = catalog.spans;
  const auto oldest = std::max<std::uint64_t>(catalog.tail.header.oldest_base().first_segment(), 1);
  auto damage = catalog.tail.damage;
  for (auto number = catalog.tail.number; number >= oldest; damage.clear()) {
    const auto end = last_readable(files, number, damage);
    if (!damage.empty())
      catalog.damage.push_back(damage);
    if (end.number() < oldest)
      break;
    if (spans.empty() || spans.back().end.base().span() != end.base().span())
      spans.push_back({{}, end, damage});
    spans.back().bases.push_back(end.base());
    if (std::ranges::count(markers, expiry_marker(end.base())) > 0)
      break;
    number = end.base().first_segment() - 1;
  }
  std::ranges::reverse(spans);
  for (auto& span : spans)
    std::ranges::reverse(span.bases);
  return catalog;
}

} // namespace

backup_tail read_tail(backup_files& files) {
  backup_tail tail;
  tail.number = files.last_segment_before();
  if (tail.number == 0 && !files.exists("head"))
    return tail;
  try {
    tail.header = files.read_head();
  } catch (const backup_damaged& error) {
    tail.damage = error.what();
  }
  tail.number = std::max(tail.number, tail.header.number());
  if (auto last = last_readable(files, tail.number, tail.damage);
      last.number() >= tail.header.number())
    tail.header = std::move(last);
  if (tail.header.number() == 0)
    throw backup_refused(tail.damage + ", and no revision is restorable; use another location");
  return tail;
}

std::string backup_catalog::wall_text(std::int64_t time_ms) const {
  return time_text(wall_time_at(tail.header.clock(), time_ms));
}

backup_catalog read_catalog(backup_files& files) {
  for (auto markers = expiry_markers(files);;) {
    auto catalog = read_catalog_until(files, markers);
    // Files that expired during the read are not damage.
    if (catalog.damage.empty() || std::exchange(markers, expiry_markers(files)) == markers)
      return catalog;
  }
}

std::string expiry_marker(const troupepb::BackupBase& oldest) {
  return "oldest/" + std::filesystem::path{oldest.file()}.stem().string();
}

std::vector<std::string> expiry_markers(backup_files& files) {
  std::vector<std::string> names;
  for (const auto& entry : files.target().list("oldest/"))
    names.push_back("oldest/" + entry.name);
  return names;
}

std::int64_t unmeasured_since(const troupepb::BackupBase& base, std::int64_t unmeasured_ms) {
  return std::max<std::int64_t>(unmeasured_ms - base.unmeasured_ms(), 0);
}

const troupepb::BackupBase& oldest_needed_base(const std::vector<backup_span>& spans,
                                               std::int64_t since_ms, std::int64_t unmeasured_ms) {
  const auto span = std::find_if(spans.begin(), spans.end() - 1, [&](const backup_span& each) {
    // The end of a timeline may be the only copy of a lost cluster, so it ages from its successor.
    const auto& next = std::next(&each)->bases.front();
    return each.end.time_ms() + unmeasured_since(each.end.base(), unmeasured_ms) >= since_ms
           || (next.timeline() != each.timeline()
               && next.first_time_ms() + unmeasured_since(next, unmeasured_ms) >= since_ms);
  });
  return *std::find_if(span->bases.rbegin(), span->bases.rend() - 1, [&](const auto& base) {
    return base.first_time_ms() + unmeasured_since(base, unmeasured_ms) <= since_ms;
  });
}

} // namespace troupe::ctl
