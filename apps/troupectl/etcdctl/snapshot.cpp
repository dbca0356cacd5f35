#include "actors/node/data/etcd_files.hpp"
#include "actors/runtime/text/count_text.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/encryption/age_cipher.hpp"
#include "apps/troupectl/encryption/key_flags.hpp"
#include "apps/troupectl/etcdctl/commands.hpp"
#include "apps/troupectl/etcdctl/endpoints.hpp"
#include "apps/troupectl/etcdctl/snapshot_input.hpp"
#include "apps/troupectl/quota/fetch_quotas.hpp"
#include "apps/troupectl/system/interrupt.hpp"
#include "apps/troupectl/system/output_path.hpp"
#include "apps/troupectl/system/scratch_directory.hpp"
#include "apps/troupectl/transfer/restoring.hpp"
#include "apps/troupectl/transfer/snapshot_download.hpp"
#include "messages/version.hpp"
#include "storage/backup/backup_file.hpp"
#include "storage/etcd/file_hashes.hpp"
#include "storage/etcd/import.hpp"
#include "storage/fs/temporary_file.hpp"
#include "storage/mvcc/record.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <filesystem>
#include <fmt/ranges.h>
#include <mutex>
#include <ostream>
#include <system_error>

namespace troupe::ctl {

const std::vector<flag> snapshot_save_flags{encrypt_to_flag};
const std::vector<flag> snapshot_status_flags{identity_flag};

std::span<const flag> snapshot_restore_command_flags() {
  static const auto all = [] {
    auto flags = snapshot_restore_flags;
    flags.append_range(std::array{as_is_flag, identity_flag});
    std::ranges::sort(flags, {}, &flag::name);
    return flags;
  }();
  return all;
}

namespace {

std::string snapshot_endpoint(context& it) {
  const auto& endpoints = it.connection().endpoints;
  if (endpoints.size() == 1)
    return endpoints.front();
  if (it.how.as_etcdctl())
    throw command_failed(
      exit_interrupted,
      fmt::format("snapshot must be requested to one selected node, not multiple [{}]",
                  fmt::join(endpoints, " ")));
  const auto healthy = first_healthy_endpoint(it);
  if (!healthy)
    throw command_failed(exit_interrupted, "no endpoint is healthy; to save a member's data even "
                                           "if it is stale, pass only its endpoint. If that fails "
                                           "too, stop the member and use 'troupectl salvage'");
  it.err << "Saving from endpoint " << it.for_err(*healthy) << '\n';
  return *healthy;
}

/// A member with --snapshot-format etcd leaves out what only Troupe stores.
void warn_of_etcd_format(context& it, client& source) try {
  const auto quotas = fetch_quotas(source, {});
  if (quotas.has_header())
    it.err << "Warning: the snapshot has etcd's format, so it omits the authors of changes and "
           << count_text(quotas.quotas_size(), "quota") << "; 'troupectl backup run' keeps both\n";
} catch (const call_failed&) {
  // The snapshot is saved. The member may lack a quorum, and logs the same warning.
}

/// Receives a snapshot. @returns what the server calls the version of its storage.
std::string receive(context& it, const std::string& path,
                    const std::vector<age::recipient>& recipients) {
  std::optional<std::chrono::nanoseconds> timeout;
  if (it.flags().given("command-timeout"))
    timeout = it.connection().command_timeout;
  std::atomic<bool> interrupted = false;
  std::mutex opening;
  std::unique_ptr<client> source;
  std::unique_ptr<stream> parts;
  interrupt on_signal([&] {
    interrupted = true;
    const std::lock_guard lock{opening};
    if (parts != nullptr)
      parts->cancel();
  });
  auto file = temporary_file::locked(path + ".part");
  source = it.client_of({snapshot_endpoint(it)});
  {
    auto opened = source->open(rpc_method::maintenance_snapshot, timeout);
    const std::lock_guard lock{opening};
    parts = std::move(opened);
  }
  std::optional<age::encryptor> cipher;
  if (!recipients.empty()) {
    cipher.emplace(recipients);
    file.write(cipher->header_with(cipher->stanzas()));
  }
  std::string start;
  const auto write = [&](std::string_view bytes) {
    start += bytes.substr(0, backup::magic.size() - start.size());
    file.write(cipher ? std::string_view{cipher->add(bytes)} : bytes);
  };
  std::string version;
  try {
    if (!interrupted)
      version = download_snapshot(it, *parts, write);
  } catch (const call_failed&) {
    if (!interrupted)
      throw;
  }
  if (interrupted)
    throw command_failed(exit_interrupted, "interrupted; no snapshot was saved");
  if (cipher)
    file.write(cipher->finish());
  file.commit(path);
  if (start != backup::magic)
    warn_of_etcd_format(it, *source);
  return version;
}

/// Reads the whole backup, and returns the number of v3 keys that exist at its revision.
std::uint64_t count_live_keys(backup::backup_reader& reader) {
  using event_type = mvcc::event_record::type;
  std::uint64_t keys = 0;
  for (backup::record record; reader.next(record);) {
    if (record.of == backup::section::data)
      ++keys;
    // The section `data` already reflects the events at the compaction revision.
    if (record.of != backup::section::events
        || mvcc::decode_event_key(record.key).main <= reader.about().compacted)
      continue;
    const auto kind = mvcc::decode_event(record.value).kind;
    if (kind == event_type::create)
      ++keys;
    else if (kind == event_type::deletion)
      --keys;
  }
  return keys;
}

snapshot_status status_of_backup(const std::string& path, restore_progress& shown) {
  auto file = backup::open_file(path);
  std::uint64_t done = 0;
  backup::backup_reader reader{path, [&](std::span<std::byte> out) {
                                 const auto got = file.from(out);
                                 done += got;
                                 shown.update("read", done, file.bytes);
                                 return got;
                               }};
  const auto keys = count_live_keys(reader);
  return {.hash = reader.all().hash,
          .revision = reader.about().revision,
          .total_keys = keys,
          .total_bytes = reader.bytes(),
          .version = std::string{etcd_snapshot_version}};
}

snapshot_status status_of_etcd_file(const std::string& path, restore_progress& shown) {
  // A database consists of whole pages, and a snapshot adds its hash to them.
  if (const auto rest = backup::open_file(path).bytes % backup::file_alignment;
      rest != 0 && rest != backup::sha256_bytes)
    throw command_failed(exit_error, path
                                       + ": the file is truncated: it ends with neither a whole "
                                         "page nor a SHA-256 hash");
  const auto status = etcd::read_status(path, shown.for_etcd_file());
  return {.hash = status.hash,
          .revision = status.revision,
          .total_keys = status.live_keys,
          .total_bytes = status.bytes,
          .version = status.version};
}

} // namespace

int snapshot_save(context& it) try {
  require_usage(it.arguments.size() == 1, "snapshot save expects one argument");
  const auto& path = it.arguments[0];
  refuse_member_files(path);
  if (!it.how.as_etcdctl())
    refuse_special_file(path);
  const auto recipients = keyring_of(it.flags()).recipients;
  it.connection(); // prompts for a password before signals are blocked
  const auto version = retry_expired_token([&] { return receive(it, path, recipients); });
  it.out << "Snapshot saved at " << path << '\n';
  if (!version.empty())
    it.out << "Server version " << it.for_out(version) << '\n';
  warn_of_open_file(it.err, path);
  return exit_success;
} catch (const login_failed& error) {
  throw command_failed(exit_interrupted, error.what(), error.detail);
} catch (const call_failed& error) {
  throw command_failed(exit_interrupted, error.what(), error.detail);
} catch (const std::system_error& error) {
  throw command_failed(exit_interrupted, error.what());
}

int snapshot_status_command(context& it) try {
  require_usage(it.arguments.size() == 1, "snapshot status requires exactly one argument");
  const auto& path = it.arguments[0];
  if (std::error_code error; !std::filesystem::exists(path, error))
    throw command_failed(exit_error, "stat " + path + ": no such file or directory");
  auto& display = it.display();
  restore_progress shown(it);
  with_plain_snapshot(it, path, shown, scratch_directory, [&](const std::string& plain) {
    const auto status = etcd::is_etcd_file(plain) ? status_of_etcd_file(plain, shown)
                                                  : status_of_backup(plain, shown);
    shown.hide();
    display.snapshot(status);
  });
  return exit_success;
} catch (...) {
  rethrow_restore_error();
}

int snapshot_restore(context& it) try {
  require_usage(it.arguments.size() == 1, "snapshot restore requires exactly one argument");
  auto order = restore_order_of(it);
  order.recovery = recovery_of(it);
  order.backup = it.arguments[0];
  if (std::filesystem::is_directory(order.backup) && holds_etcd_data(order.backup))
    throw command_failed(exit_error, order.backup
                                       + " is an etcd data directory, not a snapshot; use "
                                         "'troupectl migrate'");
  order.skip_digest = it.flags().boolean("skip-hash-check");
  restore_progress shown(it);
  const interrupt on_signal([&] { shown.cancel(); });
  const auto checked_data_dir = [&] {
    check_restore_order(order);
    return order.data_dir;
  };
  restored_directory made;
  with_plain_snapshot(it, it.arguments[0], shown, checked_data_dir, [&](const std::string& plain) {
    order.backup = plain;
    made = run_restore(order, shown);
  });
  summary_output(it) << "Snapshot of revision " << made.from.revision << " restored to "
                     << it.for_out(order.data_dir) << '\n';
  print_restored(it, made);
  print_recovery(it, order);
  warn_of_single_member(it, order, made);
  if (made.imported)
    it.err << "Note: a snapshot in etcd's format has no quotas of prefixes and no authors of "
              "changes. If it is from Troupe, set its quotas again.\n";
  if (made.imported && order.skip_digest)
    it.err
      << "Warning: without its hash, damage to the file's values cannot be detected. A copy of "
         "member/snap/db may also lack the last writes; 'troupectl migrate' checks the WAL for "
         "them.\n";
  return exit_success;
} catch (const restore_canceled&) {
  throw command_failed(exit_interrupted, "interrupted; nothing was restored");
} catch (...) {
  rethrow_restore_error();
}

} // namespace troupe::ctl
