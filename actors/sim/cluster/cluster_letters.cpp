// The part of cluster that carries what members say to each other, and to those who want to join.
#include "actors/sim/cluster/cluster.hpp"

#include <algorithm>
#include <caf/send.hpp>
#include <fmt/format.h>
#include <limits>
#include <type_traits>
#include <utility>

namespace troupe::sim {

namespace {

using namespace std::chrono_literals;

/// Between two members that nothing keeps apart.
constexpr sim_time way_between = 200us;

bool must_come_once(const letter& what) {
  const auto* message = std::get_if<raft::peer_message>(&what);
  return message
         && (std::holds_alternative<forward_propose>(*message)
             || std::holds_alternative<forward_propose_v2>(*message));
}

std::size_t kind_of(const letter& what) {
  return std::visit([](const auto& message) { return message.index(); }, what);
}

std::uint64_t bytes_of(const letter& what) {
  const auto size = [](const auto& x) { return wire_bytes_of(x); };
  return std::visit([&](const auto& message) { return std::visit(size, message); }, what);
}

} // namespace

void cluster::note_reread(const sim_node& by, const std::vector<entry>& entries) {
  if (entries.empty())
    return;
  const auto role = by.role();
  if (role.state && entries.back().id.index <= role.state->log().before_first().index)
    reread_ += entries.size();
}

void cluster::send(node_number from, member_id to, letter what) {
  auto& node = this->node(from);
  if (!node.is_up())
    return; // its last words while it is killed
  const auto number = number_of(to);
  if (number == 0)
    return; // whoever lived there is gone
  if (auto* message = std::get_if<raft::peer_message>(&what)) {
    if (const auto* rpc = std::get_if<append>(message)) {
      oracle_.decided(rpc->commit);
      note_reread(node, rpc->entries);
    }
    if (ways_.bends_messages())
      ways_.leaving(from, number, *message);
    guard([&] { oracle_.sent(node.id(), *node.data().log, to, *message); });
  }
  const bool once = must_come_once(what) && !ways_.repeats_proposals();
  const auto arrivals = network_.send(from, number, now(), once, bytes_of(what));
  if (arrivals.empty()) {
    trace_.line(now(), [&] { return fmt::format("n{} -x n{} {}", from, number, describe(what)); });
    using enum cluster_recorder::fate;
    recorder_.message(from, number, now(), what,
                      network_.link(from, number).cut ? link_cut : dropped);
    return;
  }
  const auto* peers = node.peers();
  const route way{from, number, node.id(), to, peers ? peers->rules->features() : features_v1{}};
  auto shared = std::make_shared<const letter>(std::move(what));
  for (auto when : arrivals)
    stage_.at(when, [this, way, sent = now(), shared] { deliver(way, sent, *shared); });
}

void cluster::send_to_witness(node_number from, const witness_request& request) {
  trace_.line(now(), [&] {
    return fmt::format("n{} sends witness {} {}", from, request.next ? "swap" : "read", request.id);
  });
  const auto respond = [this, from, life = node(from).life()](const witness_response& response) {
    if (!node(from).is_up() || node(from).life() != life)
      return;
    trace_.line(now(), [&] {
      return fmt::format("witness -> n{} response {}: {}", from, response.id,
                         response.error.empty() ? response.value.value_or("no key")
                                                : response.error);
    });
    caf::anon_send(node(from).core().member, response);
  };
  witness_.send(from, node(from).id(), request, respond);
}

void cluster::deliver(const route& way, sim_time sent, const letter& what) {
  auto& node = this->node(way.to);
  const auto* peers = node.is_up() ? node.peers() : nullptr;
  const bool arrives = peers && node.id() == way.receiver
                       && peers->rules->refusal_of(way.features) == hello_refusal::none
                       && !(is_removed(way.sender) && refuses(node, way.sender));
  trace_.mark(way.from * 256 + way.to * 16 + kind_of(what) + (arrives ? 10'000 : 20'000));
  trace_.line(now(), [&] {
    return fmt::format("n{} {} n{} {}", way.from, arrives ? "->" : "-|", way.to, describe(what));
  });
  using enum cluster_recorder::fate;
  const auto if_lost = peers ? refused : receiver_down;
  recorder_.message(way.from, way.to, sent, what, arrives ? delivered : if_lost);
  if (!arrives)
    return;
  meet(node, way);
  if (const auto* message = std::get_if<raft::peer_message>(&what))
    return hand_over(way, *message);
  auto pass = [&](const auto& x) { caf::anon_send(node.core().member, x); };
  std::visit([&](const auto& message) { std::visit(pass, message); }, what);
}

void cluster::hand_over(const route& way, const raft::peer_message& message) {
  auto& core = node(way.to).core();
  auto pass = [&](const auto& x) { caf::anon_send(core.member, x); };
  if (config_.bug != planted_bug::none) {
    plant(config_.bug, message, core, *node(way.to).data().log);
    for (const auto& reply : ways_.implied(way.to, message))
      caf::anon_send(core.member, reply);
  }
  if (!ways_.bends_messages())
    return std::visit(pass, message);
  auto bent = message;
  ways_.arriving(way.from, way.to, bent);
  std::visit(pass, bent);
}

// --- who takes part

/// Simulates the handshake of the connection that the letter came by: the receiver learns the
/// sender's announcement, and answers over that connection if it has no link to the sender.
void cluster::meet(sim_node& node, const route& way) {
  const auto* peers = node.peers();
  const bool has_way = peers->links.contains(way.sender) || peers->sessions.contains(way.sender);
  if ((!has_way || !node.knows_features(way.sender, way.features))
      && this->node(way.from).id() == way.sender)
    node.greeted_by(hello_of(node, way.sender), way.features);
}

bool cluster::reach_each_other(node_number a, node_number b) {
  return !network_.link(a, b).cut && !network_.link(b, a).cut;
}

judged_answer cluster::ask(const sim_node& who, const std::optional<data_identity>& known) {
  // Its operator names those who are members now.
  auto told = who.config();
  told.initial_cluster.clear();
  judged_answer result{.invited = {}, .why = "no member can be asked", .final = false};
  const auto first = random_() % size();
  std::vector<description_v1> answers;
  for (node_number i = 0; i < size(); ++i) {
    auto& other = node(1 + static_cast<node_number>((first + i) % size()));
    if (other.number() == who.number() || !other.is_up()
        || !reach_each_other(who.number(), other.number()))
      continue;
    if (const auto* peers = other.peers())
      answers.push_back(peers->description);
  }
  for (const auto& said : answers)
    if (!result.invited
        && std::ranges::none_of(answers, [&](const auto& other) { return is_newer(other, said); }))
      result = judge_answer(told, said, known);
  return result;
}

bool cluster::is_removed(member_id id) const {
  const auto& now = oracle_.members();
  return now.removed.contains(id) && !now.contains(id);
}

hello_v1 cluster::hello_of(const sim_node& to, member_id sender) {
  return {.cluster = to.data().identity.cluster,
          .member = sender,
          // Newer than any that was seen: who is older is told so elsewhere.
          .boot = {std::numeric_limits<std::uint64_t>::max()},
          .receiver = to.id()};
}

/// Whether a member does not listen to one that was removed: it may not know yet.
bool cluster::refuses(sim_node& node, member_id sender) {
  if (ways_.heeds_removed())
    return false;
  auto* peers = node.peers();
  return peers && peers->rules->judge(hello_of(node, sender), {}, {}) == hello_refusal::removed;
}

void cluster::tell_removed(node_number number) {
  stage_.after(way_between, [this, number, life = node(number).life()] {
    auto& node = this->node(number);
    if (node.is_up() && node.life() == life)
      caf::anon_send(node.core().supervisor, member_removed{});
  });
}

/// Whoever was removed and has not heard so goes on to say hello to the others.
void cluster::greet_removed() {
  for (auto& node : nodes_)
    if (node->is_up() && is_removed(node->id()) && !stage_.is_paused(node->number()))
      for (auto& other : nodes_)
        if (other->is_up() && other != node && reach_each_other(node->number(), other->number())
            && refuses(*other, node->id()))
          tell_removed(node->number());
  stage_.after(200ms, [this] { greet_removed(); });
}

} // namespace troupe::sim
