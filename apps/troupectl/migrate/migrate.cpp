#include "actors/node/data/log_directory.hpp"
#include "actors/runtime/text/count_text.hpp"
#include "apps/troupectl/confirm.hpp"
#include "apps/troupectl/etcdctl/snapshot_convert.hpp"
#include "apps/troupectl/migrate/commands.hpp"
#include "apps/troupectl/migrate/live_migration.hpp"
#include "apps/troupectl/migrate/running_source.hpp"
#include "apps/troupectl/system/interrupt.hpp"
#include "apps/troupectl/system/output_path.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "apps/troupectl/transfer/restoring.hpp"
#include "storage/etcd/database.hpp"
#include "storage/etcd/import.hpp"
#include "storage/etcd/stopped_member.hpp"
#include "storage/fs/temporary_file.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <deque>
#include <filesystem>
#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include <ostream>
#include <set>

namespace troupe::ctl {

namespace {

std::vector<flag> migrate_flags() {
  auto flags = snapshot_restore_flags;
  std::erase_if(flags, [](const flag& one) {
    return one.name == "skip-hash-check" || one.name == "initial-memory-map-size";
  });
  flags.push_back({"accept-minority", flag_kind::boolean, "false",
                   "Migrate the directories of fewer than a majority of etcd's members, although "
                   "they may lack acknowledged writes"});
  flags.push_back(drop_v2_flag);
  flags.push_back({"etcd-wal-dir", flag_kind::text, "",
                   "Path to the first directory's WAL, if etcd ran with --wal-dir"});
  flags.push_back({"live", flag_kind::boolean, "false",
                   "Import while etcd accepts writes, then fence it and finish"});
  flags.push_back({"yes", flag_kind::boolean, "false", "Fence a running etcd without asking"});
  flags.push_back({"fence-timeout", flag_kind::duration, "10s",
                   "With --live, lift the fence if the members are not verified within this time"});
  flags.push_back({"save-snapshot", flag_kind::text, "",
                   "Keep the running cluster's verified snapshot in this file, to restore the "
                   "other members from"});
  std::ranges::sort(flags, {}, &flag::name);
  return flags;
}

/// Repeats those of the flags `names` that the command line has.
std::string repeated_flags(const context& it, std::initializer_list<std::string_view> names) {
  std::string words;
  for (const auto name : names)
    if (it.flags().given(name))
      words += " --" + std::string{name} + "=" + shell_word(it.flags().text(name));
  return words;
}

/// The flags that differ between the members.
std::string own_flags(const founding_member& member) {
  const auto urls = fmt::to_string(fmt::join(member.peer_urls, ","));
  return "--name=" + shell_word(member.name) + " --initial-advertise-peer-urls=" + shell_word(urls);
}

std::string steps_for_other_members(const context& it, const restore_order& order) {
  const auto& snapshot = it.flags().text("save-snapshot");
  std::string text = snapshot.empty()
                       ? "\nRun this command for each other member too, with these flags changed:\n"
                       : "\nCopy the snapshot to the other members' hosts, and restore it there:\n";
  for (const auto& member : order.initial_cluster) {
    if (member.name == order.name)
      continue;
    if (snapshot.empty())
      text += "  " + own_flags(member) + "\n";
    else
      text +=
        "  troupectl snapshot restore --as-is "
        + shell_word(snapshot.starts_with('-') ? "./" + snapshot : snapshot) + " "
        + own_flags(member)
        + repeated_flags(it, {"data-dir", "wal-dir", "initial-cluster", "initial-cluster-token",
                              "bump-revision", "mark-compacted", "ignore-corrupt-alarm"})
        + "\n";
  }
  return text + "Each must print the same cluster ID; another ID means other data or flags.\n";
}

void print_next_steps(context& it, const restore_order& order, const restored_directory& made) {
  if (order.initial_cluster.size() > 1)
    it.out << it.for_out(steps_for_other_members(it, order));
  it.out << "\nWith etcd stopped, start Troupe. Add etcd's flags for listening and TLS:\n"
         << it.for_out(
              "  troupe --name=" + shell_word(order.name)
              + " --data-dir=" + shell_word(order.data_dir)
              + repeated_flags(it, {"wal-dir", "initial-advertise-peer-urls", "initial-cluster"})
              + quota_flag_for(made.store_bytes))
         << '\n';
}

void check_migrate_arguments(const context& it) {
  const auto& flags = it.flags();
  const auto refuse = [](const char* text) { throw command_failed(exit_bad_arguments, text); };
  if (it.arguments.empty()) {
    if (flags.given("etcd-wal-dir"))
      refuse("--etcd-wal-dir requires etcd's data directory as the argument");
    if (flags.given("save-snapshot") && flags.text("save-snapshot").empty())
      refuse("the path in --save-snapshot is empty");
  } else if (std::ranges::contains(it.arguments, "")) {
    refuse("the path of etcd's data directory is empty");
  } else if (flags.given("endpoints") || flags.given("discovery-srv")) {
    refuse("migrate takes either etcd's data directory or its endpoints, not both");
  } else if (flags.given("save-snapshot")) {
    refuse("--save-snapshot requires a running cluster; a data directory can be migrated again "
           "for each member");
  }
}

void check_live_arguments(const context& it) {
  const auto& flags = it.flags();
  const auto refuse = [](const std::string& text) {
    throw command_failed(exit_bad_arguments, text);
  };
  if (!flags.boolean("live")) {
    if (flags.given("fence-timeout"))
      refuse("--fence-timeout requires --live");
    return;
  }
  if (!it.arguments.empty())
    refuse("--live takes etcd's --endpoints, not its data directory");
  for (const std::string name : {"bump-revision", "ignore-corrupt-alarm", "save-snapshot"})
    if (flags.given(name))
      refuse("--" + name + " cannot be combined with --live");
  if (flags.duration("fence-timeout").count() <= 0)
    refuse("--fence-timeout must be positive");
}

/// Follows symlinks. An empty path is inside nothing, and has nothing inside.
bool resolves_within(const std::string& inner, const std::string& outer) {
  const auto resolved = [](const std::string& path) {
    return absolute_path(std::filesystem::weakly_canonical(absolute_path(path)));
  };
  return !inner.empty() && !outer.empty() && is_within(resolved(inner), resolved(outer));
}

/// Refuses a --save-snapshot that would fail only after the download.
void check_snapshot_path(const std::string& path, const restore_order& order) {
  refuse_member_files(path);
  refuse_special_file(path);
  if (resolves_within(path, order.data_dir) || resolves_within(path, order.wal_dir))
    throw command_failed(exit_bad_arguments,
                         "--save-snapshot " + path + " must be outside --data-dir and --wal-dir");
}

/// Refuses output directories that overlap etcd's, which must stay unchanged.
void check_apart_from_etcd(const std::string& theirs, const restore_order& order) {
  const auto refuse_within = [](const std::string& inner, const std::string& outer) {
    if (resolves_within(inner, outer))
      throw command_failed(exit_bad_arguments,
                           inner + " is inside " + outer
                             + "; Troupe's directories must be separate from etcd's");
  };
  for (const auto& ours : {order.data_dir, order.wal_dir}) {
    refuse_within(ours, theirs);
    refuse_within(theirs, ours);
  }
}

/// With the default --initial-cluster, each member of the source would become a cluster of its own.
void require_initial_cluster(const context& it, const restore_order& order,
                             std::uint64_t source_members) {
  if (source_members > 1 && !it.flags().given("initial-cluster"))
    throw command_failed(
      exit_bad_arguments,
      "the etcd cluster has " + count_text(source_members, "member")
        + ", but --initial-cluster is not set; nothing was migrated.\n"
          "Set --name, --initial-advertise-peer-urls and --initial-cluster as for this etcd "
          "member. "
          "For a cluster of one member, list only that one, as in --initial-cluster="
        + shell_word(order.name + "=" + order.initial_cluster.front().peer_urls.front()));
}

/// Fails unless the new cluster will have every write that etcd has acknowledged. A majority of the
/// voters stored each, so the `newest` of any majority of `sources` has all.
void require_majority(const std::deque<etcd::stopped_member>& sources,
                      const etcd::stopped_member& newest, const restore_order& order) {
  std::size_t given = 0;
  std::multiset<std::string> voters;
  bool keeps_name = false;
  const etcd::database file{newest.database_path()};
  for (auto records = file.pages().open(etcd::bucket::members); records.next();) {
    const auto member = nlohmann::json::parse(records.value());
    if (member.value("isLearner", false))
      continue;
    const member_id id{member.at("id").get<std::uint64_t>()};
    const auto& name = *voters.insert(member.value("name", ""));
    given += std::ranges::contains(sources, id, &etcd::stopped_member::member) ? 1U : 0U;
    keeps_name |= id == newest.member() && name == order.name;
  }
  // A directory that etcd 3.4 has restored lists none of its members until its first start.
  if (voters.empty() && newest.consistent_index() > 0)
    return;
  // Only equal states get the same cluster ID. So if each voter succeeds itself, a quorum of the
  // new cluster is such a majority.
  const bool succeeds_itself = keeps_name && order.initial_cluster.size() == voters.size()
                               && std::ranges::all_of(order.initial_cluster, [&](const auto& one) {
                                    return voters.contains(one.name);
                                  });
  if (2 * given <= voters.size() && !succeeds_itself)
    throw command_failed(
      exit_error,
      "the directories of " + std::to_string(given) + " of etcd's "
        + count_text(voters.size(), "voting member")
        + " may lack acknowledged writes; nothing was migrated.\n"
          "Name the directories of a majority, or give each new member the name and the directory "
          "of one etcd member. If the other directories are lost, pass --accept-minority.");
}

restored_directory migrate_stopped_members(context& it, restore_order order) {
  std::deque<etcd::stopped_member> sources;
  for (const auto& directory : it.arguments) {
    const auto wal_directory = sources.empty() ? it.flags().text("etcd-wal-dir") : "";
    if (std::filesystem::is_regular_file(directory))
      throw command_failed(exit_error, directory
                                         + " is a file, not etcd's data directory; for a snapshot, "
                                           "use 'troupectl snapshot restore'");
    check_apart_from_etcd(directory, order);
    check_apart_from_etcd(wal_directory, order);
    const auto& source = sources.emplace_back(directory, wal_directory);
    if (source.cluster() != sources.front().cluster())
      throw command_failed(exit_error,
                           it.arguments[0] + " and " + directory + " belong to different clusters");
    if (source.has_v2_keys() && !it.flags().boolean("drop-v2"))
      refuse_v2_keys(directory);
  }
  // The member ID breaks a tie, so that the order of the arguments does not matter.
  const auto& newest = *std::ranges::max_element(sources, {}, [](const auto& one) {
    return std::pair{one.consistent_index(), one.member().value};
  });
  require_initial_cluster(it, order, newest.cluster_size());
  if (!it.flags().boolean("accept-minority"))
    require_majority(sources, newest, order);
  restore_progress shown(it);
  const interrupt on_signal([&] { shown.cancel(); });
  it.out << "Importing the database of etcd member " << go::hex(newest.member().value) << '\n'
         << std::flush;
  order.backup = newest.database_path();
  order.skip_digest = true;
  return run_restore(order, shown);
}

/// Imports the downloaded snapshot `order.backup`. Calls `on_compared` before the data directory
/// becomes usable.
restored_directory
import_download(context& it, restore_order order, running_source& source, restore_progress& shown,
                const std::function<void(const etcd::import_report&)>& on_compared) try {
  source.require_etcd(order.backup);
  require_initial_cluster(it, order, etcd::database{order.backup}.count_members());
  it.out << "Importing the snapshot\n" << std::flush;
  order.confirm_import = [&](const etcd::import_report& imported) {
    source.compare(order.backup, imported);
    on_compared(imported);
  };
  return run_restore(order, shown);
} catch (const storage::storage_error& error) {
  // The name of the temporary file means nothing to the user.
  throw command_failed(exit_error,
                       boost::replace_first_copy(std::string{error.what()}, order.backup,
                                                 "the snapshot of " + source.first_endpoint()));
}

restored_directory migrate_running_cluster(context& it, restore_order order) {
  check_restore_order(order);
  check_snapshot_path(it.flags().text("save-snapshot"), order);
  if (it.in_is_terminal && !it.flags().boolean("yes")
      && !confirm(it, "Afterwards etcd is fenced, and refuses writes. Migrate it?"))
    throw command_failed(exit_error, "not confirmed; for a trial run, restore a snapshot of etcd");
  // Ctrl-C must still end the password prompt.
  it.connection();
  keep_signals();
  restore_progress shown(it);
  const auto scratch_near = absolute_path(order.data_dir);
  running_source source{it, shown, scratch_near};
  const interrupt on_signal([&] {
    shown.cancel();
    source.cancel();
  });
  // This client is never canceled, because it must lift the fence.
  const auto alarms = alarms_of(it.client());
  const auto fence = migration_markers{order}.own(migration_markers::stage::fenced);
  bool lifts_fence = false;
  it.out << "Taking a snapshot of " << it.for_out(source.first_endpoint()) << '\n' << std::flush;
  try {
    const auto& path = it.flags().text("save-snapshot");
    auto file =
      path.empty() ? temporary_file::unnamed(scratch_near) : temporary_file::locked(path + ".part");
    source.download([&](std::string_view bytes) { file.write(bytes); });
    order.backup = file.path();
    return import_download(it, order, source, shown, [&](const etcd::import_report& imported) {
      it.out << "Fencing etcd: it refuses writes from now on, and 'kill -9' loses none.\n"
                "Until Troupe has accepted a write, you can go back by lifting the fence:\n"
             << it.for_out(lift_fence_command(it)) << '\n'
             << std::flush;
      // The directory of an earlier run depends on its fence.
      lifts_fence = !std::ranges::contains(alarms.list(), fence);
      alarms.set(fence, true);
      source.check_unchanged(imported);
      shown.check_canceled();
      it.out << "The revision, leases and auth state of the source are unchanged\n" << std::flush;
      if (!path.empty())
        file.commit(path);
    });
  } catch (...) {
    if (lifts_fence)
      alarms.set(fence, false);
    shown.check_canceled();
    throw;
  }
}

/// Gives the new members the names and peer URLs of etcd's, unless flags describe the new cluster.
void adopt_etcd_members(context& it, restore_order& order) {
  const auto listed = it.client().call(pb::MemberListRequest{});
  const auto is_voter = [](const pb::Member& one) {
    return !one.islearner() && !one.name().empty();
  };
  if (it.flags().given("initial-cluster") || it.flags().given("initial-advertise-peer-urls")
      || !std::ranges::all_of(listed.members(), is_voter))
    return require_initial_cluster(it, order, listed.members().size());
  order.initial_cluster.clear();
  std::string names;
  for (const auto& member : listed.members()) {
    order.initial_cluster.push_back(
      {member.name(), {member.peerurls().begin(), member.peerurls().end()}});
    std::ranges::sort(order.initial_cluster.back().peer_urls);
    names += " " + shell_word(member.name());
  }
  if (listed.members_size() == 1 && !it.flags().given("name"))
    order.name = listed.members(0).name();
  if (std::ranges::count(order.initial_cluster, order.name, &founding_member::name) != 1)
    throw command_failed(exit_bad_arguments,
                         "set --initial-cluster, or set --name to this host's etcd member, one of:"
                           + names);
}

int migrate_serving_cluster(context& it, restore_order order) {
  check_restore_order(order);
  // Ctrl-C must still end the password prompt.
  it.connection();
  keep_signals();
  adopt_etcd_members(it, order);
  auto made = migrate_live(it, order);
  // The snapshot's summary is already printed.
  made.imported.reset();
  it.out << "Revision " << made.state.revision << " migrated to " << it.for_out(order.data_dir)
         << '\n';
  print_restored(it, made);
  warn_of_single_member(it, order, made);
  const auto own = std::ranges::find(order.initial_cluster, order.name, &founding_member::name);
  it.out
    << (order.initial_cluster.size() > 1 ? "\nWhen this command has succeeded for every member:\n"
                                         : "\nNext:\n")
    << "1. Stop every etcd member. It is fenced, so 'kill -9' loses no write and saves time.\n"
       "2. Start Troupe. Add etcd's flags for listening and TLS:\n"
    << it.for_out("  troupe " + own_flags(*own) + " --data-dir=" + shell_word(order.data_dir)
                  + repeated_flags(it, {"wal-dir", "initial-cluster"})
                  + quota_flag_for(made.store_bytes))
    << "\nUntil Troupe has accepted a write, you can go back: stop Troupe, delete the new data "
       "directories, start etcd, and lift the fence:\n"
    << it.for_out(lift_fence_command(it)) << '\n';
  return exit_success;
}

int migrate(context& it) try {
  check_migrate_arguments(it);
  check_live_arguments(it);
  const auto order = restore_order_of(it);
  if (it.flags().boolean("live"))
    return migrate_serving_cluster(it, order);
  const auto made =
    it.arguments.empty() ? migrate_running_cluster(it, order) : migrate_stopped_members(it, order);
  it.out << "Revision " << made.from.revision << " migrated to " << it.for_out(order.data_dir)
         << '\n';
  print_restored(it, made);
  warn_of_single_member(it, order, made);
  print_next_steps(it, order, made);
  return exit_success;
} catch (const restore_canceled&) {
  throw command_failed(exit_interrupted, "interrupted; nothing was migrated");
} catch (const nlohmann::json::exception& error) {
  throw command_failed(exit_error, std::string{"etcd's member list is corrupt: "} + error.what());
} catch (...) {
  rethrow_restore_error();
}

} // namespace

std::vector<command> migrate_commands() {
  static const auto flags = migrate_flags();
  return {
    {"migrate", "[options] [etcd-data-dir...]",
     "Makes a Troupe data directory from a running etcd cluster or stopped members", migrate, flags,
     "migrate --live --endpoints=10.0.0.1:2379 --data-dir=/var/lib/troupe\n"
     "migrate --endpoints=10.0.0.1:2379 --data-dir=/var/lib/troupe\n"
     "migrate /var/lib/etcd --data-dir=/var/lib/troupe\n"
     "migrate /var/lib/etcd --data-dir=/var/lib/troupe --name=m1 "
     "--initial-cluster=m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380,m3=http://10.0.0.3:2380 "
     "--initial-advertise-peer-urls=http://10.0.0.1:2380",
     "Imports the keys with their revisions and history, the leases, users and roles of etcd 3.4\n"
     "to 3.7. etcd's keys are never modified, and a failure leaves nothing behind.\n"
     "Without an argument, the source is the cluster at --endpoints. Stop its writers first: the\n"
     "command fails if keys, leases, users or roles change before it ends. It leaves etcd fenced\n"
     "by a CORRUPT alarm. With authentication, it needs the root role. Only a --command-timeout\n"
     "that is set limits the long calls.\n"
     "Arguments are the data directories of members that were stopped cleanly: this member's own\n"
     "if all members keep their names, otherwise those of a majority.\n"
     "For a cluster, run the command for each member with the same --initial-cluster. Members\n"
     "get the same cluster ID only if they were made from the same state.\n"
     "With --live, writers keep running. The command follows etcd and, once confirmed, fences it\n"
     "and finishes the directory. Run it for all members at the same time, with the same\n"
     "--endpoints. Names and peer URLs default to those of etcd's members."},
  };
}

} // namespace troupe::ctl
