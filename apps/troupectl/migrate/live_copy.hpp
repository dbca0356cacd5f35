#pragma once

#include "apps/troupectl/migrate/change_spool.hpp"
#include "storage/changes/replayer.hpp"

#include <functional>

namespace troupe::ctl {

/// Keeps the keys of an imported snapshot up to date with etcd, and compares them.
class live_copy {
public:
  /// `check_stop` is called often, and ends the work by throwing.
  live_copy(changes::replayer& replayer, change_spool& spool, std::function<void()> check_stop)
      : replayer_(replayer), spool_(spool), check_stop_(std::move(check_stop)) {}

  /// Applies every key write that etcd acknowledged before the call. @throws base_outdated
  void update(client& cluster);

  /// Compares all keys with one etcd member, and prints the result. Each page is compared at the
  /// revision that is current when it is read, so compactions cannot overtake the comparison.
  /// `expected_keys` scales the progress bar. @throws command_failed if they differ.
  void compare(context& it, const std::string& endpoint, std::int64_t expected_keys);

private:
  void advance_to(std::int64_t revision);
  pb::RangeRequest page_request(const std::string& first_key);
  bool has_page(const mvcc::key_range& range, const pb::RangeResponse& page);

  changes::replayer& replayer_;
  change_spool& spool_;
  const std::function<void()> check_stop_;
};

} // namespace troupe::ctl
