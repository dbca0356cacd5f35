#pragma once

#include "storage/mvcc/store.hpp"
#include "storage/quota/quota_table.hpp"
#include "storage/quota/verdict.hpp"
#include "storage/requests/state_view.hpp"

#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::quota {

/// Starts the keys of quotas in the `auth` family, which backups and the change feed carry.
inline constexpr std::string_view record_prefix = "quota/";

using quota_list = google::protobuf::RepeatedPtrField<troupepb::Quota>;

/// Returns the stored quotas, in the order of their prefixes.
quota_list stored_quotas(const storage::read_view& view);

/// The quotas and verdicts as of one log entry.
struct quota_state {
  quota_list quotas;
  /// The folders that are not open.
  std::map<std::string, applied_verdict, std::less<>> verdicts = {};
};

/// Keeps the quotas and the leader's verdicts in the store's open batch. Only a verdict refuses a
/// put, never a member's own measurement, so all members decide alike.
class quota_store {
public:
  /// @param store outlives it.
  explicit quota_store(mvcc::store& store);

  quota_state state() const;

  /// Sets or removes a quota, and opens the folders whose limits it changes. Returns those
  /// folders, or why it is refused.
  std::expected<std::vector<std::string>, std::string> apply(troupepb::Quota quota);

  /// Returns the verdict that it replaces, or nothing if it changes nothing, for example because
  /// its quota is gone.
  std::optional<verdict> apply(const std::string& folder, const verdict& wanted);

  bool refuses(const mvcc::source& before, const apply::write_set& writes) const;

private:
  void set_verdict(const std::string& folder, const verdict& wanted);

  mvcc::store& store_;
  quota_table table_;
  decltype(quota_state::verdicts) verdicts_;
};

} // namespace troupe::quota
