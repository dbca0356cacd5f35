#include "apps/troupectl/migrate/live_migration.hpp"

#include "actors/node/data/log_directory.hpp"
#include "actors/runtime/text/count_text.hpp"
#include "apps/troupectl/changes/etcd_queries.hpp"
#include "apps/troupectl/confirm.hpp"
#include "apps/troupectl/connection_arguments.hpp"
#include "apps/troupectl/migrate/live_copy.hpp"
#include "apps/troupectl/migrate/outage.hpp"
#include "apps/troupectl/migrate/running_source.hpp"
#include "apps/troupectl/system/interrupt.hpp"
#include "storage/backup/sha256.hpp"
#include "storage/etcd/plain_records.hpp"

#include <csignal>
#include <ostream>

namespace troupe::ctl {

namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;

std::string hash_auth_records(const std::string& snapshot) {
  troupe::backup::sha256 hash;
  etcd::import_report unused;
  const auto add = [&](storage::family where, std::string_view, std::string_view value) {
    if (where == storage::family::auth)
      hash.add(value);
  };
  etcd::convert_plain_records(etcd::database{snapshot}, add, unused);
  return hash.digest();
}

class live_migration {
public:
  live_migration(context& it, const restore_order& order)
      : it_(it), order_(order), cluster_(it.client()), shown_(it),
        source_(it, shown_, absolute_path(order.data_dir)), markers_(order),
        fence_(markers_, alarms_of(cluster_)) {}

  restored_directory run() {
    // `cluster_` is never canceled, because it must lift the fence.
    const interrupt on_signal([this] {
      interrupted_ = true;
      shown_.cancel();
      source_.cancel();
    });
    if (fence_.is_raised())
      throw command_failed(exit_error, "an earlier migration has fenced etcd. Unless Troupe has "
                                       "accepted a write, lift the fence and try again:\n"
                                         + lift_fence_command(it_));
    try {
      return attempt_until_current();
    } catch (const std::exception& error) {
      const std::string cause = interrupted_ ? "interrupted" : error.what();
      throw command_failed(interrupted_ ? exit_interrupted : exit_error,
                           cause + "; nothing was migrated.\n" + abandon());
    }
  }

private:
  restored_directory attempt_until_current() {
    constexpr int max_snapshots = 3;
    for (int snapshots = 1;; ++snapshots) {
      try {
        return attempt();
      } catch (const base_outdated& error) {
        if (fenced_at_ || snapshots == max_snapshots)
          throw;
        shown_.hide();
        it_.err << "Warning: " << error.what() << "; starting again\n";
      }
    }
  }

  restored_directory attempt() {
    const auto scratch = absolute_path(order_.data_dir);
    say("Taking a snapshot of " + source_.first_endpoint());
    change_spool spool{it_, scratch};
    auto snapshot = temporary_file::unnamed(scratch);
    source_.download([&](std::string_view bytes) { snapshot.write(bytes); });
    source_.require_etcd(snapshot.path());
    const auto auth_hash = hash_auth_records(snapshot.path());
    say("Importing the snapshot");
    auto order = order_;
    order.backup = snapshot.path();
    order.replay = [&](changes::replayer& replayer, const restored_directory& base, auto&) {
      // Freeing a large file takes time, which must not be part of the pause.
      std::filesystem::resize_file(snapshot.path(), 0);
      shown_.hide();
      print_import(it_, *base.imported);
      live_copy copy{replayer, spool, [this] { check_stop(); }};
      for (const auto& endpoint : it_.connection().endpoints)
        copy.compare(it_, endpoint, static_cast<std::int64_t>(base.imported->keys));
      check_auth(*base.imported);
      await_confirmation(copy);
      check_auth(*base.imported);
      work_off_backlog(copy, replayer);
      if (order_.initial_cluster.size() > 1)
        await_members(copy, markers_.own(migration_markers::stage::ready, auth_hash));
      fence_and_drain(copy, replayer);
    };
    order.confirm_import = [this](const etcd::import_report& base) { verify_and_commit(base); };
    return run_restore(order, shown_);
  }

  void await_confirmation(live_copy& copy) {
    say("\nThe fence makes etcd refuse writes. A failure lifts it; after a kill, run:\n"
        + lift_fence_command(it_));
    if (!it_.flags().boolean("yes")
        && !confirm(it_, "Following etcd. Fence it and finish the migration?",
                    [&] { copy.update(cluster_); }))
      throw command_failed(exit_error, "not confirmed (answer y, or pass --yes)");
  }

  void work_off_backlog(live_copy& copy, changes::replayer& replayer) {
    constexpr int max_rounds = 20;
    replayer.flush();
    for (int round = 0; round < max_rounds; ++round) {
      const auto start = steady_clock::now();
      copy.update(cluster_);
      if (steady_clock::now() - start < 1s)
        return;
    }
    throw command_failed(exit_error,
                         "cannot keep up with etcd's writes; try again under less load");
  }

  void await_members(live_copy& copy, std::uint64_t ready) try {
    for (std::string announced; !fence_.is_raised(); std::this_thread::sleep_for(100ms)) {
      copy.update(cluster_);
      const auto members =
        markers_.compare(retry_during_outage([&] { return publish(ready); }), ready);
      if (!members.different.empty())
        throw command_failed(
          exit_error, "the users or roles differ from those imported for " + members.different
                        + ". Do not change them during the migration, and pass the same "
                          "--endpoints on all hosts");
      if (members.missing.empty())
        return;
      if (std::exchange(announced, members.missing) != members.missing)
        say("Waiting for the migration of " + members.missing);
    }
  } catch (const restore_canceled&) {
    // Until the lease expires, the other members would fence etcd in vain.
    pb::LeaseRevokeRequest request;
    request.set_id(static_cast<std::int64_t>(ready));
    cluster_.call(request);
    throw;
  }

  /// Grants the lease `marker` if it is missing. It expires soon, so that a process that has ended
  /// no longer counts as ready. Returns the IDs of all leases.
  std::vector<std::uint64_t> publish(std::uint64_t marker) {
    const auto leases = list_leases();
    std::vector<std::uint64_t> ids(leases.begin(), leases.end());
    if (std::ranges::count(ids, marker) > 0)
      return ids;
    pb::LeaseGrantRequest request;
    request.set_id(static_cast<std::int64_t>(marker));
    request.set_ttl(2);
    try {
      cluster_.call(request);
    } catch (const call_failed& error) {
      // Another member may have raised the fence meanwhile.
      if (error.status != static_cast<int>(grpc_code::data_loss)
          && error.cause != errc::lease_exists)
        throw;
    }
    ids.push_back(marker);
    return ids;
  }

  std::vector<std::int64_t> list_leases() {
    // The list comes from the member's own state, which must not lag.
    const auto member = catch_up(cluster_).member_id();
    const auto response = cluster_.call(pb::LeaseLeasesRequest{});
    if (response.header().member_id() != member)
      throw call_failed(status_unavailable, "the endpoint changed while the leases were read");
    std::vector<std::int64_t> ids;
    ids.reserve(response.leases().size());
    for (const auto& lease : response.leases())
      ids.push_back(lease.id());
    return ids;
  }

  void fence_and_drain(live_copy& copy, changes::replayer& replayer) {
    check_stop();
    // Fails if etcd has got another alarm. etcd 3.4 would then not enforce the fence reliably.
    fence_.is_raised();
    // A lost terminal must not end the process while it is responsible for the fence.
    std::signal(SIGHUP, SIG_IGN);
    std::signal(SIGPIPE, SIG_IGN);
    fenced_at_ = steady_clock::now();
    fence_.raise();
    copy.update(cluster_);
    revision_ = replayer.revision();
    replayer.apply(retry_during_outage([this] { return read_final_change(); }));
    state_id_ = replayer.state_id();
  }

  /// Returns the leases and the compaction revision, which cannot change under the fence.
  troupepb::Change read_final_change() {
    check_stop();
    troupepb::Change change;
    change.set_revision(revision_);
    change.set_compact_revision(read_compact_revision(cluster_, 0));
    change.add_cleared(troupepb::RecordWrite::LEASE);
    auto leases = list_leases();
    std::erase_if(leases, [this](std::int64_t id) {
      return markers_.contains(static_cast<std::uint64_t>(id));
    });
    for (const auto& [id, ttl_seconds] : read_granted_ttls(cluster_, leases))
      *change.add_records() = changes::lease_granted(lease_id{id}, ttl_seconds);
    lease_count_ = leases.size();
    if (std::cmp_not_equal(change.records_size(), lease_count_))
      throw command_failed(exit_error, "a lease ended in spite of the fence");
    return change;
  }

  void verify_and_commit(const etcd::import_report& base) {
    check_auth(base);
    if (retry_during_outage([this] { return catch_up(cluster_).revision(); }) != revision_)
      throw command_failed(exit_error, "etcd accepted a write in spite of the fence");
    check_stop();
    fence_.vote(state_id_);
    for (std::string names; !(names = fence_.missing_votes()).empty();) {
      check_stop(" while waiting for " + names);
      std::this_thread::sleep_for(10ms);
    }
    fence_.commit();
    committed_ = true;
    // Not earlier, because blocked output would prolong the fence.
    say("Fenced etcd at revision " + std::to_string(revision_));
    say("Verified the fence, the revision, " + count_text(lease_count_, "lease")
        + " and the auth state for " + count_text(order_.initial_cluster.size(), "member"));
  }

  void check_auth(const etcd::import_report& base) {
    if (const auto change = source_.auth_change(base); !change.empty())
      throw base_outdated("etcd changed after the snapshot: " + change);
  }

  void check_stop(const std::string& activity = {}) const {
    shown_.check_canceled();
    if (fenced_at_ && steady_clock::now() - *fenced_at_ > it_.flags().duration("fence-timeout"))
      throw command_failed(exit_error, "--fence-timeout has passed" + activity);
  }

  /// Lifts the fence if that is safe. Returns the state of etcd, for the error message.
  std::string abandon() {
    if (!fenced_at_)
      return "This command did not fence etcd.";
    std::string state = "etcd stays fenced, because a member's directory may be finished";
    try {
      if (!committed_ && fence_.lift())
        return "The fence is lifted.";
    } catch (const call_failed& error) {
      state = "etcd may still be fenced: " + it_.with_cause(error);
    }
    return state + ". To go on with etcd, delete the new directories of all members and run:\n"
           + lift_fence_command(it_);
  }

  void say(const std::string& line) {
    it_.out << it_.for_out(line) << '\n' << std::flush;
  }

  context& it_;
  const restore_order& order_;
  client& cluster_;
  restore_progress shown_;
  running_source source_;
  const migration_markers markers_;
  etcd_fence fence_;
  std::atomic<bool> interrupted_ = false;
  std::optional<steady_clock::time_point> fenced_at_;
  bool committed_ = false;

  // The state under the fence.
  std::int64_t revision_ = 0;
  std::size_t lease_count_ = 0;
  std::string state_id_;
};

} // namespace

restored_directory migrate_live(context& it, const restore_order& order) {
  return live_migration{it, order}.run();
}

alarm_set alarms_of(client& cluster) {
  const auto call = [&cluster](const pb::AlarmRequest& request) {
    return retry_during_outage([&] { return cluster.call(request); });
  };
  const auto set = [call](std::uint64_t id, bool raised) {
    pb::AlarmRequest request;
    request.set_action(raised ? pb::AlarmRequest::ACTIVATE : pb::AlarmRequest::DEACTIVATE);
    request.set_alarm(pb::CORRUPT);
    request.set_memberid(id);
    call(request);
  };
  const auto list = [call] {
    const auto response = call({});
    std::vector<std::uint64_t> ids;
    ids.reserve(response.alarms().size());
    for (const auto& alarm : response.alarms())
      ids.push_back(alarm.memberid());
    return ids;
  };
  return {set, list};
}

std::string lift_fence_command(context& it) {
  return "  troupectl alarm disarm" + connection_arguments(it);
}

} // namespace troupe::ctl
