#include "actors/sim/scenario/administrator.hpp"

#include "messages/proto/rpc.pb.h"

#include <algorithm>
#include <utility>

namespace troupe::sim {

namespace {

using namespace std::chrono_literals;

/// Between two looks at the member list.
constexpr sim_time pause = 70ms;

/// After so many looks a change is given up.
constexpr unsigned patience = 60;

constexpr std::uint64_t connection = 900;

} // namespace

void administrator::begin() {
  go_on();
}

void administrator::plan(const fault& what) {
  cluster_.stage().at(what.at, [this, what] {
    cluster_.announce(what);
    take_up(what);
  });
}

void administrator::tidy_up() {
  tidies_ = true;
  errands_.remove_if([this](const errand& x) {
    return x.what == fault_kind::promote
           || (x.what == fault_kind::remove && !cluster_.node(x.node).rotten);
  });
}

void administrator::take_up(const fault& what) {
  if (what.kind == fault_kind::regroup)
    return regroup(what);
  const auto number = what.node == 0 ? cluster_.leader() : what.node;
  if (number == 0 || number > cluster_.size())
    return;
  const auto member = cluster_.member_at(number);
  const bool adds = what.kind == fault_kind::add_learner || what.kind == fault_kind::add_voter;
  if (adds ? member != member_id{} || is_busy_with(number) : member == member_id{})
    return;
  errands_.push_back({what.kind, number, member});
}

/// One proposal, which no client can make: it comes to something or not.
void administrator::regroup(const fault& what) {
  configuration_change change;
  for (auto id : cluster_.oracle().members().learners())
    change.steps.push_back({configuration_step::what::promote, id, {}, {}});
  for (auto number : {what.node, what.peer})
    if (number != 0 && number <= cluster_.size() && !knows_of_damage())
      if (const auto id = cluster_.member_at(number); id != member_id{}) {
        std::erase_if(change.steps, [&](const auto& step) { return step.id == id; });
        change.steps.push_back({configuration_step::what::remove, id, {}, {}});
      }
  if (!change.steps.empty())
    cluster_.propose(change);
}

bool administrator::is_busy_with(node_number number) const {
  return std::ranges::any_of(errands_, [=](const auto& x) { return x.node == number; });
}

bool administrator::knows_of_damage() const {
  for (node_number number = 1; number <= cluster_.size(); ++number)
    if (cluster_.node(number).rotten)
      return true;
  return false;
}

void administrator::go_on() {
  for (node_number number = 1; number <= cluster_.size(); ++number)
    if (!is_busy_with(number))
      look_after(number);
  for (auto& each : errands_)
    step(each);
  errands_.remove_if([](const errand& x) { return x.done || x.steps >= patience; });
  cluster_.stage().after(pause, [this] { go_on(); });
}

void administrator::look_after(node_number number) {
  const auto& node = cluster_.node(number);
  const auto member = cluster_.member_at(number);
  if (node.in_service || node.rejoins)
    return;
  // Who cannot go on with what is left of its log makes room for another one.
  if (node.rotten && member == node.id())
    errands_.push_back({fault_kind::remove, number, member});
  else if (node.rotten || (tidies_ && member != member_id{}))
    errands_.push_back({fault_kind::add_voter, number, member});
}

void administrator::step(errand& what) {
  ++what.steps;
  const auto& members = cluster_.oracle().members();
  const auto known = members.members.find(what.member);
  switch (what.what) {
  case fault_kind::add_learner:
  case fault_kind::add_voter:
    return add(what);
  case fault_kind::promote: {
    what.done = known == members.members.end() || !known->second.is_learner;
    etcdserverpb::MemberPromoteRequest request;
    request.set_id(what.member.value);
    if (!what.done)
      call(rpc_method::cluster_member_promote, request.SerializeAsString());
    return;
  }
  case fault_kind::remove: {
    what.done = known == members.members.end();
    // While a damaged log is not replaced nobody else leaves.
    if (what.done || (knows_of_damage() && !cluster_.node(what.node).rotten))
      return;
    etcdserverpb::MemberRemoveRequest request;
    request.set_id(what.member.value);
    return call(rpc_method::cluster_member_remove, request.SerializeAsString());
  }
  default:
    what.done = true;
  }
}

void administrator::add(errand& what) {
  auto& node = cluster_.node(what.node);
  if (cluster_.member_at(what.node) != member_id{}) {
    what.done = node.is_up() || cluster_.join(what.node).empty();
    return;
  }
  // Who was there before has not heard of its removal yet.
  if (node.is_up())
    return;
  etcdserverpb::MemberAddRequest request;
  for (const auto& url : node.config().advertise_peer_urls)
    request.add_peerurls(url);
  request.set_islearner(what.what == fault_kind::add_learner);
  call(rpc_method::cluster_member_add, request.SerializeAsString());
}

void administrator::call(rpc_method method, std::string body) {
  if (const auto to = cluster_.leader(); to != 0)
    cluster_.call(to, {{{call_event::what::request,
                         {0, connection, ++calls_},
                         method,
                         blob{std::move(body)},
                         cluster_.metadata_of("root")}}});
}

} // namespace troupe::sim
