#pragma once

#include "actors/sim/cluster/bug_ways.hpp"
#include "actors/sim/cluster/cluster_recorder.hpp"
#include "actors/sim/cluster/fault_script.hpp"
#include "actors/sim/cluster/letters.hpp"
#include "actors/sim/cluster/raft_oracle.hpp"
#include "actors/sim/cluster/sim_node.hpp"
#include "actors/sim/cluster/sim_witness.hpp"
#include "actors/sim/core/stage.hpp"
#include "actors/sim/core/trace.hpp"
#include "messages/rpc.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <vector>

namespace troupe::sim {

struct cluster_config {
  /// Who founds it.
  unsigned nodes = 3;
  /// Machines behind those, where nobody lives until a member is added.
  unsigned spares = 0;
  /// Of everything that happens by chance.
  std::uint64_t seed = 1;
  planted_bug bug = planted_bug::none;
  std::uint32_t heartbeat_interval_ms = 50;
  std::uint32_t election_timeout_ms = 300;
  /// What every write of a disk takes; absent: drawn for each, mostly little.
  std::optional<sim_time> sync;
  /// What every message between members takes, while no fault changes it; absent: drawn for each.
  std::optional<sim_time> way;
  /// As in `node_config`: how much of the log there is for members that lag behind. Who needs more
  /// gets a snapshot.
  std::uint64_t log_tail_bytes = std::uint64_t{16} << 20;
  std::uint64_t log_segment_bytes = std::uint64_t{16} << 20;
  std::uint64_t catch_up_log_bytes = std::uint64_t{1} << 30;
  /// As in `node_config`.
  bool leader_lease_reads = false;
  /// Clients identify themselves by the common names of certificates.
  bool client_certificates = false;
  /// See `store_cpu`. Applies while no fault changes it.
  sim_time cpu_per_put{0};
  /// Every member has the witness, and uses it while it is one of two voters.
  bool has_witness = false;
  /// The leader priority of each machine, from the first. The others have the default.
  std::vector<std::uint32_t> priorities = {};
  /// Replaces the first wait of `raft::transfer_backoff`.
  std::optional<sim_time> transfer_wait = {};
};

/// Who lives on a cluster: simulated clients. Called between steps, never from within an actor.
class cluster_users {
public:
  virtual ~cluster_users() = default;

  /// The node answers calls that came in this life of it.
  virtual void answered(node_number from, const rpc_answers& answers) = 0;
  virtual void started(node_number node) = 0;
  virtual void ended(node_number node) = 0;
  /// Its state has moved.
  virtual void applied(node_number node) = 0;
};

/// Nodes on simulated machines, joined by a simulated network, in one actor system and one thread.
/// After every step the oracle judges; the first violation stops the run.
class cluster {
public:
  /// The members have founded their cluster and run.
  cluster(const cluster_config& config, trace& log);

  /// The same on a stage and a network that outlive the cluster and may have further machines after
  /// its own. Sets the stage's `delay_step` and `after_step`, which must see no step of those.
  cluster(const cluster_config& config, trace& log, sim::stage& on, network& links);

  ~cluster();

  cluster(const cluster&) = delete;
  cluster& operator=(const cluster&) = delete;

  /// @param users outlive the runs; each hears at once of the nodes that run.
  void serve(std::vector<cluster_users*> users);

  /// The fault comes at its time.
  void plan(const fault& what);

  /// @returns whether nothing was violated.
  bool run_until(sim_time end, const std::function<bool()>& stop = [] { return false; });

  /// Cuts a member's power. It stays down until `restore`.
  void power_off(node_number number);

  /// Cuts a running member's power within the disk access after `accesses` more. It then stays down
  /// until `restore`.
  void tear_after(node_number number, std::uint64_t accesses);

  /// Cancels `tear_after`, and starts the member if it is down.
  void restore(node_number number);

  /// Keeps a member's actors from running until `resume` or its next crash. Both are idempotent.
  void pause(node_number number);
  void resume(node_number number);

  /// Everything that was broken works again: nodes start, links and clocks are as they should be.
  void heal();

  /// Why the run has stopped; empty while nothing is wrong.
  const std::string& failure() const {
    return failure_;
  }

  /// For users who find something wrong.
  void report(const std::string& what);

  /// Of machines, also those where nobody lives.
  unsigned size() const {
    return static_cast<unsigned>(nodes_.size());
  }

  sim_node& node(node_number number) {
    return *nodes_.at(number - 1);
  }

  /// States that members have taken over from others.
  std::uint64_t installations() const {
    return installations_;
  }

  /// Entries that were sent by leaders which had them in memory no more.
  std::uint64_t reread() const {
    return reread_;
  }

  /// Times when a member found its state to be wrong.
  std::uint64_t quarantines() const {
    return quarantines_;
  }

  /// Starts that were refused since the log is damaged.
  std::uint64_t refused_logs() const {
    return damaged_;
  }

  /// Members that ended since they were removed.
  std::uint64_t departures() const {
    return departed_.size();
  }

  /// A node that runs and leads, in the newest term of those; 0: none.
  node_number leader();

  /// Who lives on this machine by the newest configuration that was committed; 0: nobody.
  member_id member_at(node_number number) const;

  /// Starts the member that was added for this machine, on an empty disk. @returns why not, if none
  /// of the others that it reaches invites it; empty if it has joined.
  std::string join(node_number number);

  /// Empties the machine of a founder that is down, so that its next start bootstraps again. The
  /// members then have two histories: from here on the oracle judges nothing.
  void lose_data(node_number number);

  /// Asks whoever leads for a change of the membership, as nobody's client. May come to nothing.
  void propose(const configuration_change& change);

  /// Whether a member runs there, with its state and with no fault but a slow log.
  bool is_healthy(node_number number);

  /// Whether the links between two machines neither lose nor delay messages.
  bool is_healthy(node_number a, node_number b);

  /// Whether those whose logs are sound can still decide, by the configuration in force on each of
  /// them. @param lost another one whose log is taken for lost.
  bool can_decide(member_id lost = {});

  /// Whether the members that take part are a quorum, if necessary with the witness's lock.
  /// @param needs_link the lock counts only for a member that reaches the witness now.
  bool is_quorum(const configuration& members, const std::function<bool(member_id)>& takes_part,
                 bool needs_link);

  /// Whether a fault has changed the state of one of two voters. Two hashes have no majority.
  bool is_spoiled_pair() const {
    return spoiled_ && oracle_.members().voters().size() == 2;
  }

  bool has_corrupt_alarm() const;

  /// What keeps the members from being at one: all of the newest configuration run and have come to
  /// its last entry, and nobody else runs. Empty if nothing does.
  std::string unsettled();

  /// Whether any member that runs still has leases.
  bool has_leases() const;

  /// Judges what can only be told then. @pre unsettled() is empty.
  void judge_settled();

  /// Notes something that is done to the cluster, in the trace.
  void announce(const fault& what);

  /// Hands the calls to the service of a node that runs.
  void call(node_number to, call_batch calls);

  /// Returns the metadata for a call by `user`, which is anonymous without `client_certificates`.
  std::shared_ptr<const call_metadata> metadata_of(const std::string& user,
                                                   const std::string& address = {}) const;

  sim::stage& stage() {
    return stage_;
  }

  raft_oracle& oracle() {
    return oracle_;
  }

  const sim_witness& witness() const {
    return witness_;
  }

  trace& log() {
    return trace_;
  }

  sim_time now() const {
    return stage_.now();
  }

  /// The longest that a follower waits before it campaigns.
  sim_time election_timeout() const {
    return std::chrono::milliseconds{config_.election_timeout_ms};
  }

private:
  struct answered_calls {
    node_number from;
    std::uint64_t life;
    rpc_answers answers;
  };

  /// Where a letter comes from and goes to.
  struct route {
    node_number from;
    node_number to;
    /// Who sent it: another member may live there when it arrives.
    member_id sender;
    member_id receiver;
    /// What the sender announced on its connection.
    features_v1 features;
  };

  cluster(const cluster_config& config, trace& log, sim::stage* on, network* links);

  void start(node_number number);
  void refuse_to_start(sim_node& node, const std::string& why, bool excused);
  void stop(node_number number, const std::optional<crash_options>& options, std::size_t lost);
  void begin_anew(node_number number);
  void leave(node_number number);
  void end_failed(node_number number);
  void restart_after(node_number number, sim_time pause);
  void inflict(const fault& what);
  void strike_links(const fault& what);
  void power_cut(const fault& what);
  void rot(const fault& what);
  void strand(const fault& what);
  void force(const fault& what);
  /// Whether a member that was forced out can find that out, from the witness or its former peer.
  bool may_return(sim_node& node);
  void for_links(const fault& what, const std::function<void(link_weather&)>& change);
  void flap(const fault& what, sim_time until);
  void tick_later(node_number number, std::size_t plan);
  sim_node::doors doors_of(node_number number);

  void lose_volume(const fault& what);
  /// Returns the replies of the members that this machine reaches.
  std::vector<peer::inquiry_result> survey(node_number by);
  /// Runs one round of --auto-rejoin and schedules the next.
  void rejoin(node_number number, member_id new_id, std::int64_t crashes);
  /// Empties the machine and starts a member that was added.
  void start_as(node_number number, const data_identity& identity);

  // Letters.
  void note_reread(const sim_node& by, const std::vector<entry>& entries);
  void send(node_number from, member_id to, letter what);
  void send_to_witness(node_number from, const witness_request& request);
  void deliver(const route& way, sim_time sent, const letter& what);
  void hand_over(const route& way, const raft::peer_message& message);
  judged_answer ask(const sim_node& who, const std::optional<data_identity>& known);
  bool reach_each_other(node_number a, node_number b);
  bool is_removed(member_id id) const;
  bool refuses(sim_node& node, member_id sender);
  static hello_v1 hello_of(const sim_node& to, member_id sender);
  void meet(sim_node& node, const route& way);
  void tell_removed(node_number number);
  void greet_removed();

  void hand_out_answers();
  void after_step(node_number number, caf::actor_id actor);
  void look_at(sim_node& node);
  void compare_states(sim_node& node, entry_id applied);
  sim_time delay_of_write(node_number number, caf::scheduled_actor& actor);
  node_number number_of(member_id id) const;

  /// Runs what may violate something.
  template <class Check>
  void guard(Check check) {
    if (!failure_.empty() || forked_)
      return;
    try {
      check();
    } catch (const violation& what) {
      report(what.what());
    }
  }

  cluster_config config_;
  trace& trace_;
  std::mt19937_64 random_;
  /// Null if they are borrowed.
  std::unique_ptr<sim::stage> own_stage_;
  std::unique_ptr<network> own_network_;
  sim::stage& stage_;
  network& network_;
  cluster_recorder recorder_{trace_, stage_.now()};
  bug_ways ways_;
  raft_oracle oracle_;
  sim_witness witness_{stage_, config_.nodes + config_.spares, config_.seed ^ 0x7769746e657373,
                       config_.bug};
  std::vector<std::unique_ptr<sim_node>> nodes_;
  /// What was crashed in the middle of a write, and how.
  std::map<node_number, fault> torn_;
  std::map<node_number, raft_role> shown_roles_;
  std::map<node_number, caf::actor_id> role_actors_;
  std::map<node_number, entry_id> seen_applied_;
  /// By whom a member that does not run now would decide.
  std::map<node_number, configuration> left_with_;
  /// Ended since they were removed.
  std::set<member_id> departed_;
  /// By applied index: the digest of the state, and who had it first.
  std::map<log_index, std::pair<std::uint64_t, node_number>> digests_;
  std::vector<answered_calls> answers_;
  /// A fault has made a state differ.
  bool spoiled_ = false;
  std::vector<cluster_users*> users_;
  std::uint64_t installations_ = 0;
  std::uint64_t reread_ = 0;
  std::uint64_t quarantines_ = 0;
  std::uint64_t damaged_ = 0;
  bool healed_ = false;
  /// See `lose_data`.
  bool forked_ = false;
  std::string failure_;
};

} // namespace troupe::sim
