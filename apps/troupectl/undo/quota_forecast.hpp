#pragma once

#include "apps/troupectl/command.hpp"
#include "apps/troupectl/undo/undo_plan.hpp"
#include "storage/quota/quota_table.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>

namespace troupe::ctl {

/// Predicts whether a quota refuses one of an undo's transactions, if no other client writes. It
/// assumes that each verdict takes effect at once, and in doubt it predicts a refusal.
class quota_forecast {
public:
  /// Returns the size of a key's current value.
  using size_reader = std::function<std::int64_t(const std::string& key)>;

  /// @param after_compaction predicts as if the whole history were compacted first.
  quota_forecast(const troupepb::ListQuotasResponse& quotas, bool after_compaction,
                 size_reader size_of);

  /// Adds the next transaction.
  void add(std::span<const undo_step> steps);

  /// The first folder that would refuse a transaction, or an empty text.
  const std::string& refusing_folder() const {
    return refusing_folder_;
  }

private:
  struct folder {
    std::int64_t keys = 0;
    std::int64_t bytes = 0;
    std::int64_t live_bytes_at_start = 0;
    /// Its keys may have no updates left.
    bool was_limited = false;
  };

  bool refuses(const folder& usage, const troupepb::Quota& limits, const undo_step& step,
               std::int64_t added_keys) const;

  quota::quota_table table_;
  size_reader size_of_;
  std::map<std::string, folder, std::less<>> folders_;
  std::string refusing_folder_;
};

inline constexpr const char* general_space_remedy = "Make room as 'troupectl status' says";

struct quota_verdict {
  bool has_quotas = false;
  /// What to do first. Empty unless a quota is expected to refuse a transaction.
  std::string remedy = {};
};

/// Checks that the store and the quotas of prefixes have room for a plan, and warns if not.
quota_verdict forecast_quotas(context& it, undo_plan& plan, bool has_several_transactions);

} // namespace troupe::ctl
