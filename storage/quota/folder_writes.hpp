#pragma once

#include "storage/quota/verdict.hpp"
#include "storage/requests/state_view.hpp"

#include <cstdint>
#include <set>
#include <string_view>

namespace troupe::quota {

/// Judges the puts of one request into one folder that is not open.
class folder_writes {
public:
  /// `before`, `folder` and the added puts outlive it.
  folder_writes(const mvcc::source& before, std::string_view folder, const applied_verdict& applied)
      : before_{&before}, folder_{folder}, applied_{applied} {}

  void add(const etcdserverpb::PutRequest& put);

  /// Whether the folder would refuse one of the puts by itself.
  bool has_refused_put() const {
    return has_refused_put_;
  }

  /// Whether the request deletes as much from the folder as it adds, as a move does.
  bool is_offset_by(const apply::write_set& writes) const;

private:
  std::int64_t recent_updates(const mvcc::key_value_view& current) const;

  const mvcc::source* before_;
  std::string_view folder_;
  applied_verdict applied_;
  std::set<std::string_view> put_keys_;
  std::int64_t added_keys_ = 0;
  /// Of the live keys and values.
  std::int64_t added_bytes_ = 0;
  bool has_refused_put_ = false;
};

} // namespace troupe::quota
