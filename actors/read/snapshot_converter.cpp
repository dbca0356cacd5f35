#include "actors/read/snapshot_converter.hpp"

#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/resources/thread_name.hpp"
#include "messages/version.hpp"
#include "storage/engine/read_error.hpp"
#include "storage/etcd/export_snapshot.hpp"

#include <algorithm>
#include <filesystem>
#include <utility>

namespace troupe::read {

namespace {

constexpr const char* converted_name = "/etcd-snapshot";
constexpr std::size_t conversion_sort_bytes = std::size_t{16} << 20;

/// A conversion leaves this much of the disk free, or a quarter of a smaller disk: a full disk
/// stops the member.
constexpr std::uintmax_t disk_reserve_bytes = std::uintmax_t{256} << 20;

/// Turns one pinned state into a file.
class conversion {
public:
  conversion(std::weak_ptr<backup::backup_writer> source, std::string data_dir)
      : source_(std::move(source)), data_dir_(std::move(data_dir)) {}

  converted_snapshot run() try {
    if (const auto source = source_.lock())
      writer_.emplace(std::move(*source));
    backup::backup_reader reader{"the backup", [this](auto out) { return read(out); }};
    const etcd::staged_file output{data_dir_ + converted_name};
    const auto report = etcd::write_snapshot(reader, output,
                                             {.on_progress = [this](auto...) { check_continue(); },
                                              .sort_buffer_bytes = conversion_sort_bytes,
                                              .storage_version = etcd_snapshot_version});
    if (report.content.v2_nodes > 0)
      log::warn("a snapshot in etcd's format omits the data of the v2 API",
                {{"v2-nodes", report.content.v2_nodes}});
    if (report.content.quotas > 0 || report.content.has_stamps)
      log::warn("a snapshot in etcd's format omits quotas of prefixes and authors of changes",
                {{"quotas", report.content.quotas}});
    return {.file = std::make_shared<etcd::input_file>(output.staging_path())};
  } catch (const storage::read_error& failure) {
    return {.failure = failure, .store_is_unreadable = true};
  } catch (const storage::storage_error& failure) {
    return {.failure = failure,
            .store_is_damaged = reading_store_ && failure.code() == errc::data_damaged};
  } catch (const std::filesystem::filesystem_error& failure) {
    return {.failure = storage::storage_error{errc::io_error, failure.what()}};
  }

private:
  void check_continue() {
    if (source_.expired())
      throw storage::storage_error{errc::timeout, "the call has ended"};
    if (checks_++ % 16 != 0)
      return;
    const auto disk = std::filesystem::space(data_dir_);
    if (disk.available < std::min(disk_reserve_bytes, disk.capacity / 4))
      throw storage::storage_error{errc::disk_full, "too little free space in " + data_dir_};
  }

  /// A `backup::byte_source`.
  std::size_t read(std::span<std::byte> out) {
    check_continue();
    reading_store_ = true;
    while (unread_.size() < out.size() && !writer_->done()) {
      writer_->next(unread_);
      if (writer_->done())
        unread_ += writer_->digest();
    }
    reading_store_ = false;
    const auto count = unread_.copy(reinterpret_cast<char*>(out.data()), out.size());
    unread_.erase(0, count);
    return count;
  }

  std::weak_ptr<backup::backup_writer> source_;
  std::string data_dir_;
  /// Empty only if `source_` has expired.
  std::optional<backup::backup_writer> writer_;
  std::string unread_;
  unsigned checks_ = 0;
  bool reading_store_ = false;
};

} // namespace

snapshot_converter_actor::behavior_type
snapshot_converter_behavior(snapshot_converter_actor::pointer self, const std::string& data_dir) {
  self->set_exception_handler(failure_of);
  name_own_thread(self, "troupe-convert");
  std::error_code ignored;
  std::filesystem::remove_all(data_dir + converted_name + ".part", ignored);
  return {[data_dir](const convert_snapshot& request) {
    return conversion{request.source, data_dir}.run();
  }};
}

} // namespace troupe::read
