#pragma once

#include "messages/bootstrap_record.hpp"
#include "test/actors/raft/core_builder.hpp"

namespace troupe::raft::witness_tests {

inline witness_record record_of(std::uint64_t generation, member_id holder = {}) {
  return {{1}, make_bootstrap_id(7), at(1, 1), 9, generation, holder};
}

/// In a key that was created at revision 3.
inline witness_record bound(witness_record record, std::uint64_t commit) {
  record.created = 3;
  record.commit = {commit};
  return record;
}

inline configuration pair_members() {
  auto members = with_bootstrap_id(members_of({us, second}), make_bootstrap_id(7));
  members.witness_epoch = at(1, 1);
  return members;
}

/// One member of a pair, whose disk, store and witness respond within the tick.
template <class Core>
struct paired {
  explicit paired(const witness_record& stored = bound(record_of(4), 1),
                  const core_config& config = {}, const configuration& members = pair_members())
      : value{encode(stored)}, version{stored.generation},
        core{replica{{.id = us,
                      .pre_vote = config.pre_vote,
                      .lacks_state = config.lacks_state,
                      .has_witness = true},
                     {.hard = {.term = {2}, .voted_for = us},
                      .entries = log_of({1}),
                      .applied = at(1, 1),
                      .membership = members,
                      .witness = witness_memory{stored, {2, 100}}},
                     1}} {
    take(core.start());
  }

  void take(output step) {
    std::ranges::move(step.to_send_now, std::back_inserter(messages));
    if (step.next_role)
      next_role = step.next_role->role;
    if (step.witness && step.witness->request)
      requests.push_back(*step.witness->request);
    if (step.witness && step.witness->seen)
      remembered = step.witness->seen->record;
    if (step.witness && step.witness->is_alone)
      shows_one_disk = *step.witness->is_alone;
  }

  void serve(const witness_request& request) {
    const auto expected =
      request.expected ? std::optional{encode(*request.expected)} : std::nullopt;
    const bool swaps = request.next && expected == value;
    if (swaps) {
      version = value ? version + 1 : 1;
      value = encode(*request.next);
    }
    if (!request.next || responds_to_writes)
      take(core.on(witness_response{request.id, {}, 9, swaps, value, 3, version, position}));
  }

  void run(int ticks) {
    const auto& state = core.state();
    for (int i = 0; i < ticks && !next_role; ++i) {
      take(core.on(persisted{state.batch(), state.log().last()}));
      take(core.on(applied{.upto = {state.term(), state.delivered_index()}}));
      const auto match = std::min(peer_match, state.log().last().index);
      if (is_peer_up) {
        take(core.on(append_reply{state.term(), second, true, match}));
        take(core.on(apply_progress_v1{.from = second, .applied = std::min(match, peer_applied)}));
      }
      for (const auto& request : std::exchange(requests, {}))
        if (is_witness_up)
          serve(request);
      take(core.on(tick{}));
    }
  }

  bool commits_within(int ticks) {
    take(core.on(propose{{{.counter = 1}}}));
    const auto index = core.state().log().last().index;
    run(ticks);
    return !next_role && core.state().commit_index() >= index;
  }

  witness_state state() const {
    return core.state().witness().state();
  }

  witness_record record() const {
    return decode_witness_record(value.value_or("")).value_or(witness_record{});
  }

  std::optional<std::string> value;
  std::uint64_t version;
  witness_position position{2, 100};
  Core core;
  witness_record remembered;
  bool shows_one_disk = false;
  std::vector<witness_request> requests;
  std::vector<envelope> messages;
  std::optional<raft_role> next_role;
  bool is_peer_up = false;
  bool is_witness_up = true;
  bool responds_to_writes = true;
  log_index peer_match{1000};
  log_index peer_applied{1000};
};

} // namespace troupe::raft::witness_tests
