#include "test/actors/peer/member_stand_in.hpp"

#include <caf/event_based_actor.hpp>
#include <utility>

namespace troupe::peer {

namespace {

template <class Notes, class Change>
void note(const std::shared_ptr<Notes>& notes, Change change) {
  std::scoped_lock lock{notes->mutex};
  change(notes->contents);
  notes->changed.notify_all();
}

void add(heard& to, const auto&) {
  ++to.others;
}

void add(heard& to, const request_vote& what) {
  to.votes.push_back(what);
}

void add(heard& to, const forward_refused& what) {
  to.refused.push_back(what);
}

void add(heard& to, const append& what) {
  for (const auto& entry : what.entries)
    to.append_bytes += entry.payload.size();
  to.appends.push_back(what);
  to.appends.back().entries.clear();
}

} // namespace

member_stand_in::listener::behavior_type
member_stand_in::listen(listener::pointer, const std::shared_ptr<notebook>& notes) {
  return raft::each_message<any_peer_message>::behavior<listener>(
    [=](const auto& what) { note(notes, [&](heard& x) { add(x, what); }); },
    [=](const raft::peer_table& table) { note(notes, [&](heard& x) { x.table = table.peers; }); },
    [=](const link_lost& lost) { note(notes, [&](heard& x) { ++x.lost[lost.peer]; }); },
    [=](const link_found& found) { note(notes, [&](heard& x) { ++x.found[found.peer]; }); });
}

member_stand_in::member_stand_in(std::uint64_t id, const std::function<void(peer_config&)>& adapt)
    : id_{id}, listener_(system_.spawn(&member_stand_in::listen, notes_)) {
  peer_config config;
  config.own = {.cluster = {7}, .member = id_, .boot = {1}, .incarnation = id};
  config.listen = {{"127.0.0.1", 0}};
  config.seed = id;
  // A loaded machine must not cost a link. Tests of the timeout itself set a shorter one.
  config.timing.silence = std::chrono::seconds{120};
  config.time = std::make_shared<real_clock>();
  config.refused = [notes = notes_](member_id peer, hello_refusal reason, bool by_peer) {
    note(notes, [&](heard& x) { x.refusals.emplace_back(peer, reason, by_peer); });
  };
  adapt(config);
  counters_ = config.counters;
  tls_ = config.tls != nullptr;
  config.listen.front().tls = tls_;
  network_ = std::make_unique<peer_network>(std::move(config));
  port_ = network_->addresses().front().where.port;
  manager_ = network_->start(listener_, listener_);
}

member_stand_in::~member_stand_in() {
  leave();
  caf::anon_send_exit(listener_, caf::exit_reason::user_shutdown);
}

void member_stand_in::leave() {
  // Handles of the network's actors do not outlive it.
  note(notes_, [](heard& x) { x.table.clear(); });
  manager_ = peer_manager_actor{};
  network_.reset();
}

std::string member_stand_in::url() const {
  return (tls_ ? "https://127.0.0.1:" : "http://127.0.0.1:") + std::to_string(port_);
}

void member_stand_in::configure(const std::map<member_id, std::vector<std::string>>& members,
                                const std::set<member_id>& removed) {
  configuration_changed changed;
  changed.now.cluster = {7};
  for (const auto& [id, urls] : members)
    changed.now.members[id].peer_urls = urls;
  changed.now.removed = removed;
  changed.committed = true;
  // From an actor, as in a member, so that the manager runs on a thread of this system.
  const caf::scoped_actor caller{system_};
  caller->wait_for(
    system_.spawn([&](caf::event_based_actor* self,
                      const configuration_changed& news) { self->send(manager_, news); },
                  changed));
}

bool member_stand_in::await(const std::function<bool(const heard&)>& ready, patience patience) {
  std::unique_lock lock{notes_->mutex};
  return notes_->changed.wait_for(lock, patience, [&] { return ready(notes_->contents); });
}

heard member_stand_in::now() {
  std::scoped_lock lock{notes_->mutex};
  return notes_->contents;
}

void introduce(const std::vector<member_stand_in*>& members) {
  std::map<member_id, std::vector<std::string>> known;
  for (auto* member : members)
    known[member->id()] = {member->url()};
  for (auto* member : members)
    member->configure(known);
}

} // namespace troupe::peer
