#include "actors/peer/peer_manager.hpp"

#include "actors/peer/peer_pages.hpp"
#include "actors/peer/replacement.hpp"
#include "actors/runtime/caf_logger.hpp"
#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/log/log.hpp"

#include <algorithm>
#include <caf/exit_reason.hpp>
#include <caf/mailbox_element.hpp>
#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <chrono>
#include <set>
#include <utility>

namespace troupe::peer {

namespace {

using manager_pointer = peer_manager_actor::stateful_pointer<manager_state>;

/// After which a link that failed is started anew.
constexpr std::chrono::seconds restart_pause{1};

/// A removed member keeps its session this long, to learn the outcome of its last proposals.
constexpr std::chrono::seconds removal_grace{1};

/// Members that this one has not heard of and whose hello counts at a time.
constexpr std::size_t max_guests = 32;

/// @returns whether a link has ended.
bool end_unwanted_links(manager_pointer self) {
  auto& state = self->state;
  auto ended = std::erase_if(state.links, [&](const auto& known) {
    const auto& [peer, entry] = known;
    if (state.others.contains(peer))
      return false;
    self->demonitor(entry.link.address());
    self->send(entry.link, end_peers{});
    state.host->counters->forget(peer);
    return true;
  });
  return ended > 0;
}

/// Whose URLs have changed may still be where it was, and move later or never: the way there stays
/// for as long as it holds.
void give_up_old_ways(manager_pointer self) {
  for (auto& [peer, entry] : self->state.links) {
    const auto urls = self->state.urls_of(peer);
    if (entry.urls == urls)
      continue;
    entry.urls = urls;
    self->send(entry.link, end_peers{.when_lost = true});
  }
}

/// @returns whether a link has begun.
bool start_missing_links(manager_pointer self) {
  auto& state = self->state;
  bool any = false;
  for (const auto& [peer, member] : state.others) {
    if (state.links.contains(peer))
      continue;
    auto link = state.host->start_link(peer_manager_actor{self}, peer, state.rules->hello_to(peer),
                                       state.urls_of(peer));
    if (!link)
      continue;
    self->monitor(link);
    self->send(link, state.rules->features());
    state.links[peer] = {state.urls_of(peer), std::move(link)};
    any = true;
  }
  return any;
}

raft::peer_handle::behavior_type way_back(raft::peer_handle::pointer self,
                                          const session_handle& session,
                                          const caf::actor_addr& manager) {
  self->set_down_handler([self](const caf::down_msg&) { self->quit(); });
  self->set_exit_handler([self, manager](const caf::exit_msg&) {
    self->demonitor(manager);
    self->quit();
  });
  self->monitor(manager);
  return raft::each_message<any_peer_message>::behavior<raft::peer_handle>([=](const auto&) {
    self->send(session, say_back{self->current_mailbox_element()->move_content_to_message()});
  });
}

/// @returns whether there is a way more, or less.
bool mend_ways_back(manager_pointer self) {
  auto& state = self->state;
  auto closed = std::erase_if(state.ways_back, [&](const auto& way) {
    if (state.sessions.contains(way.first) && !state.links.contains(way.first))
      return false;
    self->send_exit(way.second, caf::exit_reason::user_shutdown);
    return true;
  });
  bool opened = false;
  for (const auto& [peer, session] : state.sessions)
    if (!state.links.contains(peer) && !state.ways_back.contains(peer)) {
      state.ways_back[peer] = self->spawn(way_back, session, self->address());
      // This may be a thread of the core system, which would block the shutdown of this system.
      release_caf_logger();
      opened = true;
    }
  return closed > 0 || opened;
}

void send_table(manager_pointer self) {
  raft::peer_table table;
  table.peers = self->state.ways_back;
  for (const auto& [peer, entry] : self->state.links)
    table.peers[peer] = entry.link;
  self->send(self->state.host->listener, std::move(table));
}

/// Closes the sessions of peers that would be refused now, and reports the remaining announcements.
/// A closed peer learns the reason when it reconnects.
void review_features(manager_pointer self) {
  auto& state = self->state;
  std::erase_if(state.announced.by_member, [&](const auto& each) {
    const auto session = state.sessions.find(each.first);
    if (session == state.sessions.end())
      return true;
    if (state.rules->refusal_of(each.second) == hello_refusal::none)
      return false;
    self->send(session->second, end_session{});
    return true;
  });
  if (state.follower.listener)
    self->send(state.follower.listener, state.announced);
}

void on_feature_status(manager_pointer self, const feature_status& status) {
  auto& state = self->state;
  const auto before = state.rules->features();
  state.rules->update(status);
  if (state.rules->features() != before)
    for (const auto& [peer, entry] : state.links)
      self->send(entry.link, state.rules->features());
  review_features(self);
}

void on_announcement(manager_pointer self, const features_v1& theirs) {
  for (const auto& [peer, session] : self->state.sessions)
    if (caf::actor_cast<caf::strong_actor_ptr>(session) == self->current_sender())
      self->state.announced.by_member[peer] = theirs;
  review_features(self);
}

std::set<member_id> ids_of(const std::map<member_id, configured_member>& members) {
  std::set<member_id> result;
  for (const auto& [id, member] : members)
    result.insert(id);
  return result;
}

void on_configuration(manager_pointer self, const configuration_changed& changed) {
  auto& state = self->state;
  if (state.host->pages)
    state.host->pages->on(changed);
  const bool has_joined = changed.now.contains(state.host->own.member);
  if (changed.committed && has_joined)
    state.introduced.clear();
  // A joining member replays configurations from before it was added. Their members were either
  // introduced or removed, and a removed member's URL may now be this member's or another one's.
  state.others.clear();
  if (has_joined || state.introduced.empty())
    state.others = changed.now.everyone();
  state.others.insert(state.introduced.begin(), state.introduced.end());
  state.others.erase(state.host->own.member);
  state.configuration = encode(changed.now);
  std::erase_if(state.announced_urls,
                [&](const auto& each) { return !state.others.contains(each.first); });
  state.rules->configured(ids_of(state.others));
  for (const auto& [id, member] : state.others)
    state.host->counters->of(id)->is_voter = changed.now.is_voter(id);
  // One that is not committed may be undone.
  if (changed.committed) {
    state.rules->removed(changed.now.removed);
    for (auto id : changed.now.removed)
      if (const auto session = state.sessions.find(id); session != state.sessions.end())
        self->delayed_send(session->second, removal_grace, end_session{});
  }
  const auto ended = end_unwanted_links(self);
  give_up_old_ways(self);
  const auto started = start_missing_links(self);
  if (mend_ways_back(self) || ended || started)
    send_table(self);
}

/// A member that has missed a change of the leader's URLs could otherwise never acknowledge an
/// entry, and so never receive that change.
void on_peer_configuration(manager_pointer self, const description_v1& theirs) {
  const auto decoded = decode_configuration(theirs.configuration);
  // It is sent once per connection, and may arrive before this member's first configuration.
  const bool may_be_peer =
    self->state.configuration.empty() || self->state.others.contains(theirs.member);
  if (!may_be_peer || !decoded || !decoded->contains(theirs.member))
    return;
  self->state.announced_urls[theirs.member] = decoded->everyone().at(theirs.member).peer_urls;
  give_up_old_ways(self);
}

void on_members(manager_pointer self, const members_applied& news) {
  if (self->state.host->pages)
    self->state.host->pages->on(news);
  auto& said = self->state.description;
  said.configuration = news.now.members.empty() ? blob{} : encode(news.now);
  said.started.clear();
  for (const auto& [id, member] : news.published)
    said.started.push_back({id, member.name});
}

void on_down(manager_pointer self, const caf::down_msg& down) {
  auto& sessions = self->state.sessions;
  if (std::erase_if(sessions, [&](const auto& x) { return x.second.address() == down.source; }) > 0
      && mend_ways_back(self))
    send_table(self);
  review_features(self);
  auto ended = std::erase_if(self->state.links, [&](const auto& known) {
    return known.second.link.address() == down.source;
  });
  if (ended == 0)
    return;
  if (!down.reason) // it was to make way for another
    return self->send(self, tick{});
  log::error("peer link failed; restarting it", {{"error", caf::to_string(down.reason)}});
  self->delayed_send(self, restart_pause, tick{});
}

hello_judged on_hello(manager_pointer self, const judge_hello& asked) {
  auto& state = self->state;
  hello_judged result{state.rules->judge(asked.said, asked.expected, asked.features),
                      state.rules->hello_to(asked.said.member), state.rules->features(),
                      state.configuration};
  const auto peer = asked.said.member;
  if (result.refusal != hello_refusal::none || !asked.session
      || (!state.rules->is_configured(peer) && !state.sessions.contains(peer)
          && state.sessions.size() >= state.others.size() + max_guests))
    return result;
  self->monitor(asked.session);
  if (auto older = state.sessions.extract(peer)) {
    self->demonitor(older.mapped().address());
    self->send(older.mapped(), end_session{});
    // What led there leads nowhere now.
    mend_ways_back(self);
  }
  state.sessions[peer] = asked.session;
  state.announced.by_member[peer] = asked.features;
  if (const auto known = state.links.find(peer); known != state.links.end())
    self->send(known->second.link, link_found{peer});
  review_features(self);
  if (mend_ways_back(self))
    send_table(self);
  return result;
}

rejoin_status_v1 on_rejoin(manager_pointer self, const rejoin_query& query) {
  const auto& state = self->state;
  auto status = state.rejoin_status();
  status.accepts_rejoin = status.accepts_rejoin && query.trusted;
  if (const auto change = replacement_for(query.request, state.description, status)) {
    log::info("proposing to replace a member that lost its data",
              {{"name", query.request.name},
               {"old-member-id", hex(query.request.old_id)},
               {"new-member-id", hex(query.request.new_id)}});
    caf::anon_send(state.host->proposer,
                   propose{{{0, entry_kind::configuration, encode(*change)}}});
  }
  return status;
}

} // namespace

std::vector<std::string> manager_state::urls_of(member_id peer) const {
  auto urls = others.at(peer).peer_urls;
  if (const auto found = announced_urls.find(peer); found != announced_urls.end())
    for (const auto& url : found->second)
      if (std::ranges::find(urls, url) == urls.end())
        urls.push_back(url);
  return urls;
}

rejoin_status_v1 manager_state::rejoin_status() const {
  auto status = host->status;
  status.bootstrap = rules->features().bootstrap;
  status.has_data = status.has_data || status.bootstrap || !description.started.empty();
  for (const auto& [id, member] : others) {
    const auto figures = host->counters->of(id);
    status.members.push_back({.id = id,
                              .boot = rules->boot_of(id),
                              .acknowledged = figures->acknowledged.load(),
                              .is_voter = !member.is_learner,
                              .connected = sessions.contains(id) || figures->active.value() != 0,
                              .term = figures->acknowledged_in.load()});
  }
  return status;
}

peer_manager_actor::behavior_type
manager_behavior(manager_pointer self, const std::shared_ptr<const manager_host>& host) {
  auto& state = self->state;
  state.host = host;
  state.rules.emplace(host->own, host->runs);
  state.description = {
    .cluster = host->own.cluster, .member = host->own.member, .configuration = {}, .started = {}};
  state.introduced = host->introduced;
  state.introduced.erase(host->own.member);
  state.others = state.introduced;
  state.rules->configured(ids_of(state.others));
  self->set_exception_handler(failure_of);
  self->set_down_handler([self](const caf::down_msg& down) { on_down(self, down); });
  return {
    [=](const configuration_changed& changed) { on_configuration(self, changed); },
    [=](const members_applied& news) { on_members(self, news); },
    [=](const feature_status& status) { on_feature_status(self, status); },
    [=](const follow_peer_features& follower) {
      self->state.follower = follower;
      review_features(self);
    },
    [=](const features_v1& theirs) { on_announcement(self, theirs); },
    [=](const describe_v1&) { return self->state.description; },
    [=](const description_v1& theirs) { on_peer_configuration(self, theirs); },
    [=](const judge_hello& asked) { return on_hello(self, asked); },
    [=](const rejoin_query& query) { return on_rejoin(self, query); },
    [=](const tick&) {
      if (start_missing_links(self)) {
        mend_ways_back(self);
        send_table(self);
      }
    },
    [=](const end_peers&) {
      for (const auto& [peer, entry] : self->state.links)
        self->send(entry.link, end_peers{});
      for (const auto& [peer, way] : self->state.ways_back)
        self->send_exit(way, caf::exit_reason::user_shutdown);
      self->quit();
    },
  };
}

} // namespace troupe::peer
