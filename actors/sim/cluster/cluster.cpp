#include "actors/sim/cluster/cluster.hpp"

#include "actors/node/launch_error.hpp"
#include "messages/ensure.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <caf/send.hpp>
#include <fmt/format.h>
#include <utility>

namespace troupe::sim {

namespace {

using namespace std::chrono_literals;

std::string name_of(node_number number) {
  return "n" + std::to_string(number);
}

node_config config_of(const cluster_config& config, node_number number) {
  auto urls = [](node_number of) {
    return std::vector<std::string>{"http://" + name_of(of) + ":2380"};
  };
  node_config result;
  result.name = name_of(number);
  result.data_dir = "/sim/" + name_of(number);
  result.advertise_client_urls = {"http://" + name_of(number) + ":2379"};
  result.advertise_peer_urls = urls(number);
  result.join_existing = number > config.nodes;
  for (node_number each = 1; each <= config.nodes && !result.join_existing; ++each)
    result.initial_cluster.push_back({name_of(each), urls(each)});
  result.heartbeat_interval_ms = config.heartbeat_interval_ms;
  result.election_timeout_ms = config.election_timeout_ms;
  result.initial_election_tick_advance = false; // Users' seeds and fault scripts keep their timing.
  result.json_gateway = false;
  result.max_learners = 2;
  result.bcrypt_cost = 4;
  result.auth_token_ttl = 24h; // beyond any clock jump
  result.pre_vote = config.bug != planted_bug::heed_removed;
  result.watch_progress_notify_interval = 400ms;
  result.log_segment_bytes = config.log_segment_bytes;
  result.log_fill_bytes = std::min(config.log_segment_bytes, std::uint64_t{64} << 10);
  result.log_tail_bytes = config.log_tail_bytes;
  result.catch_up_log_bytes = config.catch_up_log_bytes;
  result.newest_log_bytes = 0; // so that members that lag behind need snapshots
  result.snapshot_chunk_bytes = 400;
  result.snapshot_steps_per_tick = 1; // more would only be more events
  result.leader_lease_reads = config.leader_lease_reads || config.bug == planted_bug::stretch_lease;
  if (number <= config.priorities.size())
    result.leader_priority = config.priorities[number - 1];
  result.threads = thread_config::none();
  result.random_seed = config.seed * 0x9e3779b97f4a7c15 + 1;
  return result;
}

} // namespace

cluster::cluster(const cluster_config& config, trace& log)
    : cluster(config, log, nullptr, nullptr) {}

cluster::cluster(const cluster_config& config, trace& log, sim::stage& on, network& links)
    : cluster(config, log, &on, &links) {}

cluster::cluster(const cluster_config& config, trace& log, sim::stage* on, network* links)
    : config_(config), trace_(log), random_(config.seed ^ 0x636c7573746572),
      own_stage_(on ? nullptr : std::make_unique<sim::stage>(config.seed)),
      own_network_(links ? nullptr : std::make_unique<network>(config.seed ^ 0x6e6574776f726b)),
      stage_(on ? *on : *own_stage_), network_(links ? *links : *own_network_),
      ways_(
        config.bug, config.nodes,
        [this](node_number number) {
          return node(number).is_up() ? node(number).role() : role_view{};
        },
        [this]() -> const configuration& { return oracle_.members(); }) {
  stage_.delay_step = [this](node_number number, caf::scheduled_actor& actor) {
    return delay_of_write(number, actor);
  };
  stage_.after_step = [this](node_number number, caf::actor_id actor) {
    after_step(number, actor);
  };
  for (node_number number = 1; number <= config.nodes + config.spares; ++number)
    nodes_.push_back(std::make_unique<sim_node>(stage_, number, config_of(config, number),
                                                config.seed * 31 + number, config.bug));
  for (auto& each : nodes_) {
    each->cpu.per_put = config.cpu_per_put;
    each->transfer_wait = config.transfer_wait;
  }
  witness_.on_write = [this](node_number by, const witness_record& record) {
    trace_.line(now(), [&] { return fmt::format("n{} writes {}", by, encode(record)); });
    if (record.epoch != entry_id{})
      recorder_.note(by, record.holder == member_id{} ? "freed the witness's lock"
                                                      : "took the witness's lock");
    guard([&] { oracle_.witnessed(record); });
  };
  if (config.way)
    for_links({},
              [&](link_weather& link) { link = {.delay = *config.way, .jitter = sim_time{0}}; });
  for (node_number number = 1; number <= config.nodes; ++number) {
    node(number).in_service = true;
    start(number);
  }
  greet_removed();
}

cluster::~cluster() {
  // Their owners are gone, and a crash lets the actors take further steps.
  users_.clear();
  oracle_.on_commit.clear();
  for (auto& node : nodes_)
    node->crash(std::nullopt, 0);
}

void cluster::serve(std::vector<cluster_users*> users) {
  users_ = std::move(users);
  for (auto& node : nodes_)
    for (auto* each : users_)
      if (node->is_up())
        each->started(node->number());
}

void cluster::report(const std::string& what) {
  if (!failure_.empty())
    return;
  failure_ = what;
  trace_.line(now(), [&] { return "violated: " + what; });
}

void cluster::start(node_number number) {
  auto& node = this->node(number);
  if (!may_return(node))
    return restart_after(number, 100ms);
  try {
    node.start(doors_of(number));
  } catch (const launch_error& error) {
    node.rotten = false;
    refuse_to_start(node, error.what(), true);
    return restart_after(number, 300ms);
  } catch (const storage::storage_error& error) {
    const bool damaged = error.code() == errc::data_damaged && node.rotten;
    return refuse_to_start(
      node, error.what(), damaged || (error.code() == errc::data_foreign && is_removed(node.id())));
  } catch (const invariant_error& error) {
    return refuse_to_start(node, error.what(), false);
  }
  const auto& found = node.found();
  trace_.line(now(), [&] {
    return fmt::format("{} starts: life {} boot {} term {} last {} applied {}", name_of(number),
                       node.life(), found.hard.boot.value, found.hard.term.value,
                       show(node.data().log->last()), show(found.applied));
  });
  recorder_.started(number);
  if (node.forced_out && witness_.holder_in(node.forced_out->epoch))
    caf::anon_send(node.core().supervisor, member_removed{});
  // It has read and checked all of its log that it needs.
  node.may_fail = node.rotten = false;
  seen_applied_[number] = found.applied;
  left_with_.erase(number);
  guard([&] { oracle_.started(node.id(), found); });
  for (std::size_t plan = 0; plan < node.core().ticks.size(); ++plan)
    tick_later(number, plan);
  for (auto* users : users_)
    users->started(number);
}

/// @param excused by what was done to it; else nothing may keep a node from starting.
void cluster::refuse_to_start(sim_node& node, const std::string& why, bool excused) {
  if (!excused)
    return report(fmt::format("{} does not start: {}", name_of(node.number()), why));
  trace_.line(now(), [&] { return fmt::format("{} refuses: {}", name_of(node.number()), why); });
  recorder_.note(node.number(), "refuses to start: " + why);
  node.in_service = !node.rotten && !is_removed(node.id());
  damaged_ += node.rotten ? 1 : 0;
}

void cluster::tick_later(node_number number, std::size_t plan) {
  auto& node = this->node(number);
  auto span = node.clock.true_span(node.core().ticks[plan].interval);
  stage_.after(span, [this, number, plan, life = node.life()] {
    auto& node = this->node(number);
    if (!node.is_up() || node.life() != life)
      return;
    if (!stage_.is_paused(number))
      for (const auto& sink : node.core().ticks[plan].sinks)
        caf::anon_send(sink, tick{});
    tick_later(number, plan);
  });
}

sim_node::doors cluster::doors_of(node_number number) {
  sim_node::doors result{
    .letters = [this, number](member_id to, letter what) { send(number, to, std::move(what)); },
    .answers = [this, number, life = node(number).life() + 1](
                 const rpc_answers& x) { answers_.push_back({number, life, x}); },
    .ask =
      [this, number](const data_identity& known) {
        auto judged = ask(node(number), known);
        if (!judged.invited)
          throw launch_error{judged.why};
        return std::move(*judged.invited);
      }};
  if (config_.has_witness)
    result.witness = [this, number](const witness_request& x) { send_to_witness(number, x); };
  return result;
}

std::string cluster::join(node_number number) {
  auto& node = this->node(number);
  ensure(!node.is_up(), "who joins does not run yet");
  const auto judged = ask(node, std::nullopt);
  if (!judged.invited)
    return judged.why;
  start_as(number, judged.invited->identity);
  return {};
}

void cluster::start_as(node_number number, const data_identity& identity) {
  auto& node = this->node(number);
  left_with_.erase(number);
  node.found(identity);
  node.in_service = true;
  node.rotten = node.rejoins = false;
  node.returns = 0;
  recorder_.note(number, "joins the cluster");
  start(number);
}

void cluster::lose_data(node_number number) {
  node(number).wipe();
  forked_ = true;
}

node_number cluster::number_of(member_id id) const {
  auto found = std::ranges::find_if(nodes_, [=](const auto& x) { return x->id() == id; });
  return found == nodes_.end() ? 0 : (*found)->number();
}

void cluster::call(node_number to, call_batch calls) {
  ensure(node(to).is_up(), "who is called runs");
  caf::anon_send(node(to).core().service, std::move(calls));
}

std::shared_ptr<const call_metadata> cluster::metadata_of(const std::string& user,
                                                          const std::string& address) const {
  return std::make_shared<const call_metadata>(
    call_metadata{.remote = address, .common_name = config_.client_certificates ? user : ""});
}

node_number cluster::leader() {
  node_number result = 0;
  term_t newest;
  for (auto& node : nodes_) {
    auto view = node->is_up() ? node->role() : role_view{};
    if (view.state && view.role == raft_role::leader && view.state->term() > newest) {
      newest = view.state->term();
      result = node->number();
    }
  }
  return result;
}

member_id cluster::member_at(node_number number) const {
  const auto& urls = nodes_.at(number - 1)->config().advertise_peer_urls;
  for (const auto& [id, member] : oracle_.members().everyone())
    if (member.peer_urls == urls)
      return id;
  return {};
}

void cluster::propose(const configuration_change& change) {
  if (const auto to = leader(); to != 0)
    caf::anon_send(node(to).core().member,
                   troupe::propose{{{0, entry_kind::configuration, encode(change)}}});
}

void cluster::stop(node_number number, const std::optional<crash_options>& options,
                   std::size_t lost) {
  auto& node = this->node(number);
  if (!node.is_up())
    return;
  if (const auto view = node.role(); view.state)
    left_with_[number] = view.state->membership().what;
  stage_.resume(number);
  node.crash(options, lost);
  recorder_.stopped(number, options ? "lost power" : "stopped");
  shown_roles_.erase(number);
  for (auto* users : users_)
    users->ended(number);
}

void cluster::begin_anew(node_number number) {
  stop(number, std::nullopt, 0);
  start(number);
  const auto& sick = node(number).data().quarantine;
  ++(sick ? quarantines_ : installations_);
  trace_.line(now(), [&] {
    return name_of(number)
           + (sick ? " takes its state for wrong: " + sick->reason
                   : " goes on with the state of another");
  });
  recorder_.note(number, sick ? "quarantined its state: " + sick->reason : "installed a snapshot");
  if (sick && !spoiled_)
    report(name_of(number) + " takes its state for wrong: " + sick->reason);
}

/// As a daemon that ends, and whose keeper starts it again, once: a removed member that comes back.
void cluster::leave(node_number number) {
  auto& node = this->node(number);
  trace_.line(now(), [&] { return name_of(number) + " ends: it was removed"; });
  recorder_.note(number, "was removed from the cluster");
  departed_.insert(node.id());
  stop(number, std::nullopt, 0);
  node.in_service = node.returns++ == 0;
  restart_after(number, 300ms);
}

void cluster::end_failed(node_number number) {
  auto& node = this->node(number);
  trace_.line(now(), [&] { return fmt::format("{} ends: {}", name_of(number), node.failure()); });
  recorder_.note(number, "failed: " + node.failure());
  if (!node.may_fail)
    report(name_of(number) + " ended by itself: " + node.failure());
  auto torn = torn_.extract(number);
  if (torn.empty())
    stop(number, std::nullopt, 0);
  else
    power_cut(torn.mapped());
  restart_after(number, torn.empty() ? 300ms : sim_time{torn.mapped().lasts});
}

void cluster::restart_after(node_number number, sim_time pause) {
  stage_.after(pause, [this, number] {
    auto& node = this->node(number);
    if (node.in_service && !node.is_up() && failure_.empty())
      start(number);
  });
}

void cluster::plan(const fault& what) {
  stage_.at(what.at, [this, what] { inflict(what); });
}

void cluster::hand_out_answers() {
  for (auto& each : std::exchange(answers_, {})) {
    if (config_.bug != planted_bug::none)
      ways_.answering(each.from, each.answers);
    for (auto* users : users_)
      if (node(each.from).is_up() && node(each.from).life() == each.life)
        users->answered(each.from, each.answers);
  }
}

bool cluster::run_until(sim_time end, const std::function<bool()>& stop) {
  auto finished = [&] {
    if (!answers_.empty())
      hand_out_answers();
    for (auto& node : nodes_) {
      if (!node->is_up())
        continue;
      if (!node->failure().empty())
        end_failed(node->number());
      else if (node->was_removed())
        leave(node->number());
      else if (node->wants_restart())
        begin_anew(node->number());
    }
    return !failure_.empty() || stop();
  };
  stage_.run_until(end, finished);
  return failure_.empty();
}

} // namespace troupe::sim
