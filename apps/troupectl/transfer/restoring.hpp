#pragma once

#include "actors/node/data/restored_directory.hpp"
#include "apps/troupectl/command.hpp"
#include "apps/troupectl/progress.hpp"
#include "apps/troupectl/text/safe_text.hpp"

#include <atomic>
#include <exception>
#include <optional>
#include <string>
#include <string_view>

/// The parts that `snapshot restore`, `snapshot convert` and `migrate` share.
namespace troupe::ctl {

/// The flags that describe the new member.
extern const std::vector<flag> snapshot_restore_flags;

/// Of the two restore commands.
extern const flag as_is_flag;

class restore_canceled : public std::exception {};

/// Shows the progress of the passes over a file, and stops them on request.
class restore_progress {
public:
  explicit restore_progress(context& it) : it_(it) {}

  /// `step` is a past participle, such as "verified"; the counts are bytes.
  /// @throws restore_canceled
  void update(std::string_view step, std::uint64_t done, std::uint64_t total);

  /// Returns a callback that calls `update`.
  etcd::progress_callback for_etcd_file();

  /// Call this before other output.
  void hide() {
    line_.reset();
  }

  /// Makes the next `update` or `check_canceled` throw. Thread-safe.
  void cancel() {
    canceled_ = true;
  }

  bool canceled() const {
    return canceled_;
  }

  /// @throws restore_canceled
  void check_canceled() const;

private:
  context& it_;
  std::optional<progress> line_;
  std::string step_;
  std::atomic<bool> canceled_ = false;
};

/// Reads the flags that describe the new member, and checks them as the server does. Leaves
/// `backup` and `skip_digest` to the caller.
restore_order restore_order_of(const context& it);

/// Returns the value for `restore_order::recovery`: null with --as-is, or under the name of one of
/// etcd's tools.
std::shared_ptr<record::Recovery> recovery_of(const context& it);

restored_directory run_restore(restore_order order, restore_progress& shown);

/// Returns the stream for a restore's summary. etcdutl writes nothing to standard output.
std::ostream& summary_output(context& it);

/// Prints what was and was not imported from an etcd file.
void print_import(context& it, const etcd::import_report& report);

/// Prints the new member's IDs and, for an etcd file, what was and was not imported.
void print_restored(context& it, const restored_directory& made);

/// Prints what the first start will change, if anything.
void print_recovery(context& it, const restore_order& order);

/// A space and a --quota-backend-bytes flag of at least twice the store's size. Empty if the store
/// takes less than 80% of the default quota.
std::string quota_flag_for(std::uint64_t store_bytes);

/// Warns if the data of a cluster with several members has become a cluster of one.
void warn_of_single_member(context& it, const restore_order& order, const restored_directory& made);

/// Rethrows the current exception, as command_failed if it is an error of the functions above.
[[noreturn]] void rethrow_restore_error();

} // namespace troupe::ctl
