#pragma once

#include "actors/node/data/opened_data.hpp"
#include "actors/node/joining/joining.hpp"
#include "actors/node/wiring/core_actors.hpp"
#include "actors/sim/cluster/bug_engines.hpp"
#include "actors/sim/cluster/bug_seams.hpp"
#include "actors/sim/cluster/doors.hpp"
#include "actors/sim/cluster/fault_script.hpp"
#include "actors/sim/cluster/store_cpu.hpp"
#include "actors/sim/core/node_clock.hpp"
#include "actors/sim/core/simulated_disk.hpp"
#include "actors/sim/core/stage.hpp"
#include "storage/engine/memory_engine.hpp"

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::sim {

/// What a role knows at this moment.
struct role_view {
  /// Null while nobody plays a role, or who will has not begun.
  const raft::replica* state = nullptr;
  raft_role role = raft_role::follower;
  /// Who plays it, or will.
  caf::actor_id actor = 0;
};

/// One machine of a simulated cluster, which stays, and the core that runs on it from start to
/// crash: of one member, or of another one after the first was removed. Everything of the core is
/// the product's own but the file system, the store's engine, the clock, and the connections.
class sim_node {
public:
  sim_node(stage& on, node_number number, node_config config, std::uint64_t seed, planted_bug bug);

  /// What a core needs to reach the world.
  struct doors {
    letter_sink letters;
    std::function<void(const rpc_answers&)> answers;
    /// Asks the other members whom this one belongs to, while its own log does not tell. May throw.
    std::function<invitation(const data_identity&)> ask;
    /// Empty: the member has no witness.
    std::function<void(const witness_request&)> witness;
  };

  /// Starts the core. @throws storage_error, invariant_error, and what `ask` throws.
  void start(const doors& open);

  /// Empties the machine, for a member that begins to join. @pre nothing runs here.
  void found(data_identity identity);

  /// Empties the machine. A founder then bootstraps again with its configuration and other random
  /// numbers. @pre nothing runs here.
  void wipe();

  /// The core ends; nothing of it runs when this returns. @param options absent: the machine goes
  /// on. @param lost flush points of the store before the last that it goes back to, if it has
  /// them.
  void crash(const std::optional<crash_options>& options, std::size_t lost);

  bool is_up() const {
    return core_.has_value();
  }

  /// Counts the starts.
  std::uint64_t life() const {
    return life_;
  }

  node_number number() const {
    return number_;
  }

  /// Who lives here, or did last; 0: nobody yet.
  member_id id() const {
    return id_;
  }

  /// Of the member in the history of clients: who comes to the machine after another one has a new
  /// name.
  std::string name() const;

  const node_config& config() const {
    return config_;
  }

  /// A state of another member has come, and the core is to start anew with it.
  bool wants_restart() const {
    return wants_restart_;
  }

  /// It has learned that it was removed. One that was forced out has also drained its clients.
  bool was_removed() const {
    return removed_at_ && stage_.now() >= *removed_at_ + std::chrono::seconds{forced_out ? 2 : 0};
  }

  /// Why the core has ended by itself; empty if it has not.
  const std::string& failure() const {
    return failure_;
  }

  /// Only between two steps, and only while it is up.
  role_view role() const;

  core_actors& core() {
    return *core_;
  }

  const opened_data& data() const {
    return data_;
  }

  /// What its peer manager knows; null while that has not begun.
  peer::manager_state* peers() const {
    return state_of(peers_);
  }

  /// What its last start found.
  const raft::recovered_state& found() const {
    return found_;
  }

  /// A hash of everything that has to be equal where the same entries are applied, but for what
  /// `spoil` did: that is for the members to find.
  std::uint64_t state_digest() const;

  /// Whether its state holds a lease, or anything of one.
  bool has_leases() const;

  /// From its next write on the store holds something that no entry has put there. Only between two
  /// steps.
  void spoil();

  /// Another member has opened a connection and says who it is.
  void greeted_by(const hello_v1& said, const features_v1& features);

  /// Whether the last greeting of that member in this life announced `features`.
  bool knows_features(member_id of, const features_v1& features) const;

  /// The store makes a flush point by itself.
  void flush_silently();

  /// Changes a byte of an entry in the log on disk that a later batch follows, so that it cannot be
  /// taken for a torn write. @param which entry and byte, of all there are. @returns whether there
  /// was one.
  bool rot(std::uint64_t which);

  /// Whether its log has lost a tail, and has not got it back yet.
  bool lacks_tail() const {
    return (is_up() ? data_.log->last() : last_at_stop_) < found_.tail.last();
  }

  /// Whether the member is sure to notice if the witness returns to `record`, after a crash too.
  bool detects_rollback_to(const witness_record& record);

  /// See `cluster_config`.
  std::optional<sim_time> transfer_wait;
  simulated_disk disk;
  node_clock clock;
  store_cpu cpu{clock};
  /// The disk's next write waits until then.
  sim_time disk_ready{0};
  /// Its applier does not run before.
  sim_time applier_ready{0};
  /// Its store actor does not run before this time.
  sim_time store_ready{0};
  /// Until `until`, each operation takes about `each`.
  struct slowness {
    sim_time each{0};
    sim_time until{0};
  };
  slowness slow_log;
  slowness slow_store;
  /// A fault was planned by which the core may end by itself.
  bool may_fail = false;
  /// A member lives here that is to start again whenever it has ended.
  bool in_service = false;
  /// Its log on disk is not what was written.
  bool rotten = false;
  /// It has lost its volume, counts as `rotten`, and replaces itself without the administrator.
  bool rejoins = false;
  /// How often it has come back after it was removed.
  unsigned returns = 0;
  /// Its next start has --force-new-cluster.
  bool is_forced = false;

  /// See `fault_kind::force`.
  struct former_pair {
    entry_id epoch;
    /// 0: only a void record lets this member start.
    node_number survivor = 0;
  };

  std::optional<former_pair> forced_out;

private:
  std::unique_ptr<storage::engine> open_engine(const std::string& directory);
  void empty_disks();
  void close_data();
  /// Nothing of the node runs when this returns, unless its core does.
  void close_doors();
  void spawn(const doors& open, std::map<member_id, configured_member> introduced);

  stage& stage_;
  const node_number number_;
  node_config config_;
  const std::uint64_t seed_;
  planted_bug bug_;
  member_id id_;
  storage::memory_disk store_disk_;
  std::shared_ptr<const troupe::clock> shared_clock_;
  opened_data data_;
  entry_id last_at_stop_;
  raft::recovered_state found_;
  crashable_engine* engine_ = nullptr;
  std::optional<core_actors> core_;
  std::shared_ptr<const metrics::node_counters> counters_;
  letter_sink letters_;
  service::edge_face edge_;
  peer::peer_manager_actor peers_;
  std::vector<peer::session_handle> sessions_;
  std::map<member_id, features_v1> greetings_;
  std::shared_ptr<storage::state_files> states_;
  std::uint64_t life_ = 0;
  /// Counts who has lived here.
  unsigned members_ = 1;
  bool wants_restart_ = false;
  std::optional<sim_time> removed_at_;
  std::string failure_;
};

} // namespace troupe::sim
