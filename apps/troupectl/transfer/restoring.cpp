#include "apps/troupectl/transfer/restoring.hpp"

#include "actors/node/data/log_directory.hpp"
#include "actors/node/joining/peer_url_matcher.hpp"
#include "actors/node/launch_error.hpp"
#include "actors/runtime/text/count_text.hpp"
#include "apps/troupe/options/checks.hpp"
#include "apps/troupe/options/command_line.hpp"
#include "apps/troupectl/system/output_path.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "storage/fs/posix_file_system.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <bit>
#include <cctype>
#include <filesystem>
#include <ostream>
#include <system_error>
#include <utility>

namespace troupe::ctl {

const std::vector<flag> snapshot_restore_flags{
  {"bump-revision", flag_kind::count, "0",
   "Add this number to the latest revision; requires --mark-compacted"},
  {"data-dir", flag_kind::text, "",
   "Path to the output data directory (default: <name>.troupe; etcdutl: <name>.etcd)"},
  {"ignore-corrupt-alarm", flag_kind::boolean, "false",
   "Import etcd's data even if it has a CORRUPT alarm"},
  {"initial-advertise-peer-urls", flag_kind::text, "http://localhost:2380",
   "List of this member's peer URLs to advertise to the rest of the cluster"},
  {"initial-cluster", flag_kind::text, "",
   "Members of the new cluster, as comma-separated name=peer-url pairs (default: this member "
   "alone)"},
  {"initial-cluster-token", flag_kind::text, "etcd-cluster",
   "Token from which the IDs of the new cluster and its members are derived"},
  {"initial-memory-map-size", flag_kind::count, "0",
   "Accepted for etcdutl's scripts; has no effect"},
  {"mark-compacted", flag_kind::boolean, "false",
   "Compact the history up to the bumped revision; requires --bump-revision"},
  {"name", flag_kind::text, "default", "Human-readable name for this member"},
  {"skip-hash-check", flag_kind::boolean, "false",
   "Accept a snapshot whose SHA-256 hash is missing or wrong; all other checks still apply"},
  {"wal-dir", flag_kind::text, "",
   "Path to a separate directory for the Raft log (default: log/ in the data directory)"},
};

const flag as_is_flag{"as-is", flag_kind::boolean, "false",
                      "Keep the revision and all leases. Clients that saw later writes then miss "
                      "changes, and locks can return to former holders"};

namespace {

std::string_view participle_of(etcd::phase phase) {
  switch (phase) {
  case etcd::phase::checksum:
    return "hashed";
  case etcd::phase::scan:
    return "scanned";
  case etcd::phase::write:
    return "imported";
  case etcd::phase::verify:
    break;
  }
  return "verified";
}

std::string default_data_dir(const context& it, const std::string& name) {
  if (!it.how.as_etcdutl())
    return name + ".troupe";
  if (std::filesystem::exists(name + ".troupe"))
    throw command_failed(exit_error,
                         name + ".troupe exists, and the server would use it instead of " + name
                           + ".etcd; stop its member and move it aside, or set --data-dir");
  return name + ".etcd";
}

} // namespace

void print_import(context& it, const etcd::import_report& report) {
  summary_output(it)
    << "Imported and verified " << count_text(report.keys, "key") << ", "
    << count_text(report.changes, "change") << " of history, "
    << count_text(report.leases.size(), "lease") << ", " << count_text(report.users, "user")
    << " and " << count_text(report.roles, "role") << "; authentication is "
    << (report.auth_enabled ? "enabled" : "disabled") << '\n'
    << "Data of the v2 API was not imported: etcd keeps it outside its database and snapshots"
    << '\n'
    << std::flush;
  for (const auto& alarm : report.alarms)
    it.err << "Warning: the " << alarm.type_name() << " alarm of etcd member "
           << go::hex(alarm.member.value) << " was not imported\n";
  for (const auto& name : report.unknown_buckets)
    it.err << "Warning: the unknown bucket " << go::quote(name) << " was not imported\n";
  if (report.keys_without_lease > 0)
    it.err << "Warning: the lease of " << count_text(report.keys_without_lease, "key")
           << " does not exist; as in etcd, such keys never expire\n";
}

void restore_progress::update(std::string_view step, std::uint64_t done, std::uint64_t total) {
  constexpr std::uint64_t kib = 1024;
  check_canceled();
  if (!line_ || step != step_)
    line_.emplace(it_, "KiB " + std::string{step});
  step_ = step;
  line_->update(static_cast<std::int64_t>(done / kib), static_cast<std::int64_t>(total / kib));
}

etcd::progress_callback restore_progress::for_etcd_file() {
  return [this](etcd::phase phase, std::uint64_t done, std::uint64_t total) {
    update(participle_of(phase), done, total);
  };
}

void restore_progress::check_canceled() const {
  if (canceled_)
    throw restore_canceled{};
}

restore_order restore_order_of(const context& it) {
  const auto& flags = it.flags();
  if ((flags.count("bump-revision") > 0) != flags.boolean("mark-compacted"))
    throw command_failed(exit_bad_arguments, "--mark-compacted required if --bump-revision > 0, "
                                             "disallowed otherwise");
  std::vector<std::string> arguments;
  for (const auto* name : {"name", "initial-cluster-token", "initial-advertise-peer-urls"})
    arguments.push_back(std::string{"--"} + name + "=" + flags.text(name));
  if (flags.given("initial-cluster"))
    arguments.push_back("--initial-cluster=" + flags.text("initial-cluster"));
  // Only the server's checks of URLs and members apply: there are no flags for peer TLS here.
  const auto server = options::read_command_line(arguments).given;
  options::problem_list problems; // throws the first error
  options::check_urls(server, problems);
  options::check_founding(server);
  restore_order order;
  order.data_dir = flags.text("data-dir").empty() ? default_data_dir(it, server.text("name"))
                                                  : flags.text("data-dir");
  order.name = server.text("name");
  order.initial_cluster = options::founding_cluster(server);
  std::vector<std::string> advertised;
  for (const auto& one : server.urls("initial-advertise-peer-urls"))
    advertised.push_back(one.to_string());
  for (const auto& listed : order.initial_cluster)
    if (listed.name == order.name)
      verify_advertised_urls(listed.peer_urls, advertised);
  order.wal_dir = flags.text("wal-dir");
  for (const auto& directory : {order.data_dir, order.wal_dir})
    refuse_member_files(absolute_path(directory).parent_path());
  order.cluster_token = server.text("initial-cluster-token");
  order.import_options.ignore_corrupt_alarm = flags.boolean("ignore-corrupt-alarm");
  order.rules.mark_compacted = flags.boolean("mark-compacted");
  const auto bump = std::min<std::uint64_t>(flags.count("bump-revision"), INT64_MAX);
  order.rules.bump_revision = static_cast<std::int64_t>(bump);
  return order;
}

std::shared_ptr<record::Recovery> recovery_of(const context& it) {
  const bool is_as_is = it.flags().boolean("as-is") || it.how.as_etcdctl() || it.how.as_etcdutl();
  return is_as_is ? nullptr : std::make_shared<record::Recovery>();
}

restored_directory run_restore(restore_order order, restore_progress& shown) {
  order.on_progress = [&](std::uint64_t done, std::uint64_t total) {
    shown.update("restored", done, total);
  };
  order.import_options.on_progress = shown.for_etcd_file();
  storage::posix_file_system files;
  auto made = restore_backup(order, files);
  shown.hide();
  return made;
}

std::ostream& summary_output(context& it) {
  return it.how.as_etcdutl() ? it.err : it.out;
}

void print_restored(context& it, const restored_directory& made) {
  if (made.imported)
    print_import(it, *made.imported);
  summary_output(it) << "Member " << go::hex(made.identity.member.value, 16) << " of cluster "
                     << go::hex(made.identity.cluster.value, 16) << ", revision "
                     << made.state.revision << '\n';
  if (const auto flag = quota_flag_for(made.store_bytes); !flag.empty())
    it.err << "Warning: the store has " << (made.store_bytes >> 20)
           << " MiB, so under the default quota it may refuse writes; start each member with"
           << flag << '\n';
}

void print_recovery(context& it, const restore_order& order) {
  if (order.recovery)
    it.out << "At its first start, the cluster "
           << (order.rules.bump_revision > 0 ? "" : "skips to a higher revision, and ")
           << "ends locks and outdated leases\n";
}

std::string quota_flag_for(std::uint64_t store_bytes) {
  if (std::cmp_less(store_bytes, node_config{}.quota_bytes / 5 * 4))
    return "";
  return " --quota-backend-bytes=" + std::to_string(std::bit_ceil(2 * store_bytes));
}

void warn_of_single_member(context& it, const restore_order& order,
                           const restored_directory& made) {
  if (made.source_members > 1 && order.initial_cluster.size() == 1)
    it.err << "Warning: the source had " << made.source_members
           << " members, but the new cluster has one. Start only one such directory: each is a "
              "separate cluster, even with the same ID. To keep all members, list them in "
              "--initial-cluster.\n";
}

void rethrow_restore_error() {
  try {
    throw;
  } catch (const storage::storage_error& error) {
    throw command_failed(exit_error, error.what());
  } catch (const launch_error& error) {
    throw command_failed(exit_error, error.what());
  } catch (const options::option_error& error) {
    throw command_failed(exit_error, error.what());
  } catch (const std::system_error& error) {
    throw command_failed(exit_error, error.what());
  }
}

} // namespace troupe::ctl
