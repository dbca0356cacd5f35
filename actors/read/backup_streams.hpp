#pragma once

#include "actors/read/read_context.hpp"
#include "storage/requests/backup_stream.hpp"
#include "storage/storage_error.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::read {

/// Asks for a backup in etcd's format; see snapshot_converter.hpp.
struct convert_snapshot {
  /// The converter moves the writer out. The sender cancels by dropping its own pointer.
  std::weak_ptr<backup::backup_writer> source;
};

/// Has either the file or a failure.
struct converted_snapshot {
  /// The file has no name any more, so closing it frees its space.
  std::shared_ptr<const etcd::input_file> file = {};
  std::optional<storage::storage_error> failure = {};
  /// The failure is corruption in the member's store.
  bool store_is_damaged = false;
  /// The failure is a `storage::read_error`.
  bool store_is_unreadable = false;
};

/// Streams the backups of Maintenance.Snapshot.
class backup_streams {
public:
  /// Backups that may be under way; each holds back what compactions would remove.
  static constexpr std::size_t max_backups = 16;
  /// A backup whose client reads nothing for so long is given up.
  static constexpr std::chrono::minutes stall_timeout{5};

  using converter = std::function<void(call_id, convert_snapshot)>;

  /// From now on, hands each backup to `start`, and answers its call after `on_converted`.
  void convert_with(converter start) {
    convert_ = std::move(start);
  }

  /// Returns the first part, or none while the backup is being converted.
  std::optional<rpc_answer> start(const read_context& context, const read_call& call,
                                  const clock& time);

  std::vector<rpc_answer> on_converted(const read_context& context, call_id call,
                                       const converted_snapshot& result, time_point now);

  bool contains(call_id call) const {
    return backups_.contains(call);
  }

  /// Returns the next part, if there is one yet, or cancels the backup. @pre contains(event.call).
  std::vector<rpc_answer> on(const read_context& context, const read_stream_event& event,
                             time_point now);

  /// Ends the backups whose clients have stalled, and appends their responses.
  void end_stalled(time_point now, std::vector<rpc_answer>& answers);

  /// Whether a backup found corrupt data; true once per finding.
  bool found_damage() {
    return std::exchange(found_damage_, false);
  }

private:
  struct open_backup {
    /// Empty during a conversion.
    std::optional<backup_stream> stream;
    time_point last_taken;
    time_point begun;
    std::uint64_t sent_bytes = 0;
    /// Keeps the conversion going. Only the converter uses the writer.
    std::shared_ptr<backup::backup_writer> converting = {};
  };

  rpc_answer next_part(const read_context& context, call_id call, open_backup& backup);
  rpc_answer refuse_damaged(const read_context& context, call_id call,
                            const storage::storage_error& failure);

  std::map<call_id, open_backup> backups_;
  converter convert_;
  bool found_damage_ = false;
};

} // namespace troupe::read
