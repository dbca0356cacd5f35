#pragma once

#include "messages/proto/record.pb.h"
#include "storage/mvcc/store.hpp"
#include "storage/quota/quota_table.hpp"

#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace troupe::quota {

/// Starts the keys of quotas in the `auth` family, which backups and the change feed carry.
inline constexpr std::string_view record_prefix = "quota/";

using folder_state = troupepb::QuotaUsage::State;

/// The quotas and verdicts as of one log entry.
struct quota_state {
  /// Never null. The same pointer while the quotas do not change.
  std::shared_ptr<const quota_table> table =
    std::make_shared<quota_table>(quota_table::quota_map{});
  /// The folders that are not open.
  std::map<std::string, folder_state, std::less<>> verdicts = {};
};

/// Keeps the quotas and the leader's verdicts in the store's open batch. Only a verdict refuses a
/// put, never a member's own measurement, so all members decide alike.
class quota_store {
public:
  /// @param store outlives it.
  explicit quota_store(mvcc::store& store);

  const quota_state& state() const {
    return state_;
  }

  /// Sets or removes a quota, and opens the folders whose limits it changes. Returns why it is
  /// refused, or an empty text.
  std::string apply(const troupepb::Quota& quota);

  /// Returns false if the verdict changes nothing, for example because its quota is gone.
  bool apply(const record::QuotaVerdicts::Verdict& verdict);

  bool refuses_put(const mvcc::source& before, std::string_view key) const;

private:
  void set_verdict(const std::string& folder, folder_state state);

  mvcc::store& store_;
  quota_state state_;
};

} // namespace troupe::quota
