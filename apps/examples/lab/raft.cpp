// Raft's leader election and log replication, as in Figure 2 of the paper. The leader makes up the
// commands. Each switch plants a classic bug; see --help.

#include <troupe/lab.hpp>

using namespace std::chrono_literals;
namespace lab = troupe::lab;

constexpr std::size_t majority = 2;
constexpr std::size_t max_batch = 4;

struct entry {
  unsigned term = 0;
  int command = 0;
  auto operator<=>(const entry&) const = default;
  TROUPE_LAB_FIELDS(entry, term, command);
};

struct request_vote {
  unsigned term = 0, last_term = 0, last_index = 0;
  TROUPE_LAB_FIELDS(request_vote, term, last_term, last_index);
};

struct vote {
  unsigned term = 0;
  bool granted = false;
  TROUPE_LAB_FIELDS(vote, term, granted);
};

struct append {
  unsigned term = 0, prev_index = 0, prev_term = 0, commit = 0;
  std::vector<entry> entries = {};
  TROUPE_LAB_FIELDS(append, term, prev_index, prev_term, commit, entries);
};

struct appended {
  unsigned term = 0;
  bool success = false;
  unsigned index = 0; // The logs match up to here.
  TROUPE_LAB_FIELDS(appended, term, success, index);
};

using raft = caf::typed_actor<caf::reacts_to<request_vote>, caf::reacts_to<vote>,
                              caf::reacts_to<append>, caf::reacts_to<appended>>;
using node = lab::node<raft>;

struct durable {
  unsigned term = 0;
  lab::node_id voted_for = 0;
  std::vector<entry> log{entry{}}; // Index 0 is a placeholder.
  auto operator<=>(const durable&) const = default;
  TROUPE_LAB_FIELDS(durable, term, voted_for, log);
};

struct server : durable {
  bool leading = false;
  unsigned commit = 0;
  std::set<lab::node_id> votes; // Empty unless it is a candidate.
  std::map<lab::node_id, unsigned> next_index, match_index;
  bool has_truncated = false;
  auto operator<=>(const server&) const = default;
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): traces show other fields.
  TROUPE_LAB_FIELDS(server, term, voted_for, leading, commit);

  unsigned last_index() const {
    return static_cast<unsigned>(log.size() - 1);
  }
};

void persist(durable saved, node me, bool sync = true) {
  if (me.enabled("forget-vote"))
    saved.voted_for = 0;
  me.disk().save("state", saved);
  if (sync)
    me.disk().sync();
}

void reset_election_timer(server& s, node me) {
  me.set_timer("timeout", me.random(150ms, 300ms), [&s, me] {
    ++s.term;
    s.voted_for = me.id();
    s.votes = {me.id()};
    persist(s, me);
    me.broadcast(request_vote{s.term, s.log.back().term, s.last_index()});
    reset_election_timer(s, me);
  });
}

void observe_term(server& s, node me, unsigned term) {
  if (term <= s.term)
    return;
  s.term = term;
  s.voted_for = 0;
  s.votes.clear();
  persist(s, me);
  if (std::exchange(s.leading, false))
    reset_election_timer(s, me);
}

void send_append(server& s, node me, lab::node_id to) {
  const auto prev = std::min(s.next_index[to] - 1, s.last_index());
  append request{s.term, prev, s.log[prev].term, s.commit};
  for (auto i = prev + 1; i <= s.last_index() && request.entries.size() < max_batch; ++i)
    request.entries.push_back(s.log[i]);
  me.send(to, request);
}

void replicate(server& s, node me) {
  for (const auto peer : me.peers())
    send_append(s, me, peer);
}

void on_request_vote(server& s, node me, const request_vote& request) {
  observe_term(s, me, request.term);
  const bool is_up_to_date =
    request.last_term == s.log.back().term || me.enabled("longest-log-wins")
      ? request.last_index >= s.last_index()
      : request.last_term > s.log.back().term;
  const bool granted =
    request.term == s.term && is_up_to_date && (s.voted_for == 0 || s.voted_for == me.sender());
  if (granted) {
    s.voted_for = me.sender();
    persist(s, me);
    reset_election_timer(s, me);
  }
  me.send(me.sender(), vote{s.term, granted});
}

void on_vote(server& s, node me, const vote& reply) {
  observe_term(s, me, reply.term);
  if (s.votes.empty() || !reply.granted || (reply.term < s.term && !me.enabled("count-old-votes")))
    return;
  s.votes.insert(me.sender());
  if (s.votes.size() < majority)
    return;
  me.note("leads term " + std::to_string(s.term));
  s.leading = true;
  s.votes.clear();
  s.match_index.clear();
  for (const auto peer : me.peers())
    s.next_index[peer] = s.last_index() + 1;
  replicate(s, me);
  me.every("timeout", 50ms, [&s, me] { replicate(s, me); });
}

void on_append(server& s, node me, const append& request) {
  observe_term(s, me, request.term);
  if (request.term < s.term && (s.leading || !me.enabled("follow-old-leader")))
    return me.send(me.sender(), appended{s.term, false, s.commit});
  s.votes.clear();
  reset_election_timer(s, me);
  auto index = request.prev_index;
  if (index > s.last_index() || s.log[index].term != request.prev_term)
    return me.send(me.sender(), appended{s.term, false, s.commit});
  if (me.enabled("always-truncate"))
    s.log.resize(std::max(index, s.commit) + 1);
  for (const auto& received : request.entries) {
    ++index;
    if (index <= s.last_index() && s.log[index].term != received.term) {
      me.note("drops its entries from " + std::to_string(index));
      s.log.resize(index);
      s.has_truncated = true;
    }
    if (index > s.last_index())
      s.log.push_back(received);
  }
  if (!request.entries.empty())
    persist(s, me, !me.enabled("ack-before-sync"));
  const auto verified = me.enabled("commit-unverified") ? s.last_index() : index;
  s.commit = std::max(s.commit, std::min(request.commit, verified));
  me.send(me.sender(), appended{s.term, true, index});
}

void on_appended(server& s, node me, const appended& reply) {
  observe_term(s, me, reply.term);
  if (!s.leading || reply.term < s.term)
    return;
  auto& match = s.match_index[me.sender()];
  if (reply.success)
    match = std::max(match, reply.index);
  // With three nodes, the leader and one follower are a majority.
  if (match > s.commit && (s.log.at(match).term == s.term || me.enabled("commit-old-term")))
    s.commit = match;
  const auto next = std::max(match, reply.index) + 1;
  if (std::exchange(s.next_index[me.sender()], next) != next && next <= s.last_index())
    send_append(s, me, me.sender());
}

raft::behavior_type member(raft::stateful_pointer<server> self, node me) {
  auto& s = self->state;
  static_cast<durable&>(s) = me.disk().load<durable>("state").value_or(durable{});
  reset_election_timer(s, me);
  me.every("command", 200ms, [&s, me] {
    if (!s.leading)
      return;
    s.log.push_back({s.term, me.random(1, 999)});
    persist(s, me);
    replicate(s, me);
  });
  return {[&s, me](const request_vote& request) { on_request_vote(s, me, request); },
          [&s, me](const vote& reply) { on_vote(s, me, reply); },
          [&s, me](const append& request) { on_append(s, me, request); },
          [&s, me](const appended& reply) { on_appended(s, me, reply); }};
}

int main(int argc, char** argv) {
  lab::experiment e{"raft", {.recovery_period = 2s}};
  e.add_nodes("n", 3, member);
  e.merge_equal_states<server>();
  e.add_switch("commit-old-term", "Commit an earlier term's entry by counting copies (Figure 8).");
  e.add_switch("forget-vote", "Do not save the vote.");
  e.add_switch("longest-log-wins", "Vote by the length of the log, whatever its last term.");
  e.add_switch("count-old-votes", "Count votes of an earlier term.");
  e.add_switch("follow-old-leader", "Accept entries from the leader of an earlier term.");
  e.add_switch("always-truncate", "Drop the uncommitted entries after those of a request.");
  e.add_switch("ack-before-sync", "Acknowledge entries without syncing them.");
  e.add_switch("commit-unverified", "Commit entries that were not compared with the leader's.");
  e.always("one leader per term", std::map<unsigned, lab::node_id>{},
           [](auto& leaders, const lab::world& w) {
             for (const auto& [id, s] : w.states<server>())
               if (s.leading && leaders.try_emplace(s.term, id).first->second != id)
                 return false;
             return true;
           });
  e.always("committed entries never change", std::vector<entry>{},
           [](auto& committed, const lab::world& w) {
             for (const auto& [id, s] : w.states<server>()) {
               if (s.commit > s.last_index())
                 return false;
               while (committed.size() <= s.commit)
                 committed.push_back(s.log[committed.size()]);
               if (!std::equal(s.log.data(), s.log.data() + s.commit + 1, committed.data()))
                 return false;
             }
             return true;
           });
  e.eventually("all commit an entry of the current term", [](const lab::world& w) {
    return std::ranges::all_of(w.states<server>(), [](const auto& n) {
      return n.state.commit > 0 && n.state.log[n.state.commit].term == n.state.term;
    });
  });
  e.sometimes("a follower drops entries",
              [](const lab::world& w) { return w.count(&server::has_truncated, true) > 0; });
  return e.main(argc, argv);
}
