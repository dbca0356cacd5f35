#include "actors/sim/scenario/request_check.hpp"

#include <algorithm>
#include <chrono>
#include <fmt/format.h>
#include <string_view>
#include <utility>

namespace troupe::sim {

namespace {

/// The key of field 1001, a length of 10, and 4 bytes of the value. Six digits follow.
constexpr std::string_view request_tag = "\xca\x3e\x0a"
                                         "req:";
constexpr std::size_t request_digits = 6;

/// Covers catching up, two barrier intervals and the recovery of the member's health.
constexpr std::chrono::milliseconds request_bound{2500};

} // namespace

request_check::request_check(cluster& members, std::function<sim_time(node_number)> connected_for)
    : cluster_(members), connected_for_(std::move(connected_for)) {
  members.oracle().on_commit.emplace_back([this](const entry& what) { on_commit(what); });
}

std::string request_check::begin(call_id call, node_number to) {
  open_[call] = requests_.size();
  requests_.push_back({.node = to, .begun_at = cluster_.now()});
  return fmt::format("{}{:0{}}", request_tag, open_[call], request_digits);
}

void request_check::run_until(sim_time end) {
  if (cluster_.now() >= end)
    return;
  for (const auto& [call, number] : open_)
    if (const auto& each = requests_[number];
        std::min(cluster_.now() - each.begun_at, connected_for_(each.node)) > request_bound)
      report(number, "stays open, although its member reaches the leader and a quorum");
  cluster_.stage().after(std::chrono::milliseconds{100}, [this, end] { run_until(end); });
}

void request_check::answered(node_number, const rpc_answers& answers) {
  for (const auto& answer : answers.answers) {
    const auto found = open_.find(answer.call);
    if (found == open_.end() || !(answer.has_message || answer.ends))
      continue;
    const auto number = open_.extract(found).mapped();
    auto& each = requests_[number];
    const auto error = answer.error;
    each.is_refused = error == errc::not_serving || error == errc::deadline_exceeded
                      || error == errc::too_many_requests;
    if (each.is_refused && each.is_committed)
      report(number, "is committed, and refused as not applied");
    const bool blames_leader = error == errc::leader_changed || error == errc::not_leader
                               || error == errc::timeout_leader_failure;
    if (blames_leader || (each.is_refused && connected_for_(each.node) > request_bound))
      report(number, "fails: " + to_string(error));
  }
}

void request_check::ended(node_number node) {
  std::erase_if(open_, [&](const auto& each) { return requests_[each.second].node == node; });
}

void request_check::on_commit(const entry& what) {
  const auto bytes = what.payload.view();
  const auto at = bytes.find(request_tag);
  if (at == std::string_view::npos)
    return;
  const auto number =
    std::stoul(std::string{bytes.substr(at + request_tag.size(), request_digits)});
  if (std::exchange(requests_.at(number).is_committed, true))
    report(number, "is applied twice");
  if (requests_[number].is_refused)
    report(number, "is refused as not applied, and committed");
}

void request_check::report(std::size_t number, const std::string& what) {
  const auto& each = requests_[number];
  cluster_.report(fmt::format("the request to n{} at {} ms {}", each.node,
                              each.begun_at / std::chrono::milliseconds{1}, what));
}

} // namespace troupe::sim
