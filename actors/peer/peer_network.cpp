#include "actors/peer/peer_network.hpp"

#include "actors/peer/acceptor.hpp"
#include "actors/peer/peer_link.hpp"
#include "actors/peer/peer_manager.hpp"
#include "actors/peer/peer_pages.hpp"
#include "actors/peer/peer_scribe.hpp"
#include "actors/peer/peer_session.hpp"
#include "actors/peer/peer_system.hpp"
#include "actors/runtime/caf_logger.hpp"
#include "actors/runtime/log/log.hpp"

#include <algorithm>
#include <caf/actor_system.hpp>
#include <caf/io/middleman.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>
#include <mutex>
#include <utility>

namespace troupe::peer {

namespace {

/// Every connection that was accepted and still stands.
class open_wires {
public:
  void add(const std::shared_ptr<wire>& wire) {
    std::scoped_lock lock{mutex_};
    std::erase_if(wires_, [](const auto& known) { return known.expired(); });
    wires_.push_back(wire);
  }

  void hang_up() {
    std::scoped_lock lock{mutex_};
    for (const auto& known : wires_)
      if (auto wire = known.lock())
        wire->hang_up();
  }

private:
  std::mutex mutex_;
  std::vector<std::weak_ptr<wire>> wires_;
};

/// The sender and receiver of the hellos to a process that has no member id yet. Thread-safe.
class early_hellos {
public:
  void add(const hello_v1& hello) {
    const std::scoped_lock lock{mutex_};
    if (receivers_.size() >= max_senders)
      receivers_.clear();
    receivers_[hello.member] = hello.receiver;
  }

  std::map<member_id, member_id> receivers() const {
    const std::scoped_lock lock{mutex_};
    return receivers_;
  }

private:
  /// Beyond it all are forgotten. Real peers dial again.
  static constexpr std::size_t max_senders = 1024;

  mutable std::mutex mutex_;
  std::map<member_id, member_id> receivers_;
};

std::vector<endpoint> endpoints_of(const std::vector<std::string>& urls) {
  std::vector<endpoint> result;
  for (const auto& url : urls)
    if (auto parsed = parse_endpoint(url))
      result.push_back(std::move(*parsed));
    else
      log::error("ignored invalid peer URL", {{"url", url}});
  return result;
}

} // namespace

struct peer_network::parts {
  explicit parts(peer_config wanted)
      : config(std::move(wanted)), tls(config.tls),
        room(std::make_shared<waiting_room>(config.newcomers)),
        pages(
          std::make_shared<peer_pages>(config.own.cluster, config.own.member, config.introduced)),
        door({.listen = config.listen, .deadline = config.newcomer_deadline, .pages = pages},
             config.time, tls, room) {}

  caf::io::network::default_multiplexer& multiplexer() {
    return multiplexer_of(*system);
  }

  void begin(raft::peer_handle to, network_listener listener);
  peer_link_actor start_link(const peer_manager_actor& judge, member_id peer, hello_v1 hello,
                             const std::vector<std::string>& urls);
  void arrived(arrival guest);
  void end();

  peer_config config;
  std::shared_ptr<tls::tls_context> tls;
  std::shared_ptr<waiting_room> room;
  std::shared_ptr<peer_pages> pages;
  peer_system_config system_config{config.inline_actors};
  std::unique_ptr<caf::actor_system> system;
  /// Connections in and connections out are apart, so that two members that connect to each other
  /// at the same time have two connections and not one that each takes for redundant.
  caf::actor inbound;
  caf::actor outbound;
  network_parts network;
  raft::peer_handle member;
  open_wires wires;
  early_hellos hellos;
  acceptor door;
};

void peer_network::parts::begin(raft::peer_handle to, network_listener listener) {
  system = std::make_unique<caf::actor_system>(system_config);
  inbound = system->middleman().named_broker<peer_broker>(caf::atom("BASPin"));
  outbound = system->middleman().named_broker<peer_broker>(caf::atom("BASPout"));
  member = std::move(to);
  auto host = std::make_shared<manager_host>();
  host->own = config.own;
  host->runs = config.known_runs;
  host->introduced = config.introduced;
  host->listener = listener;
  host->status = config.status;
  host->proposer = caf::actor_cast<decltype(host->proposer)>(member);
  host->counters = config.counters;
  host->pages = pages;
  host->start_link = [this](const peer_manager_actor& judge, member_id peer, hello_v1 hello,
                            const std::vector<std::string>& urls) {
    return start_link(judge, peer, std::move(hello), urls);
  };
  network = {.time = config.time,
             .counters = config.counters,
             .listener = std::move(listener),
             .manager = system->spawn(manager_behavior, std::shared_ptr<const manager_host>{host}),
             .max_message_bytes = config.max_message_bytes,
             .refused = config.refused};
  // Only now: a link takes its parts from `network`.
  caf::anon_send(network.manager, tick{});
  door.start([this](arrival guest) { arrived(std::move(guest)); });
}

/// In the manager.
peer_link_actor peer_network::parts::start_link(const peer_manager_actor& judge, member_id peer,
                                                hello_v1 hello,
                                                const std::vector<std::string>& urls) {
  auto endpoints = endpoints_of(urls);
  if (endpoints.empty())
    return {};
  dialer::options options{config.dial_interval, config.dial_patience, config.timing.silence,
                          !std::ranges::all_of(config.listen, &endpoint::tls),
                          config.local_address};
  auto host = std::make_shared<link_host>();
  host->network = network;
  host->network.manager = judge;
  host->config = {.peer = peer,
                  .hello = std::move(hello),
                  .timing = config.timing,
                  .seed = config.seed ^ peer.value,
                  .max_unconfirmed_bytes = config.max_unconfirmed_bytes,
                  .way = std::make_shared<dialer>(std::move(endpoints), options, config.time, tls),
                  .filter = config.filter};
  host->broker = outbound;
  host->multiplexer = &multiplexer();
  auto link = system->spawn(link_behavior, std::shared_ptr<const link_host>{std::move(host)});
  // This thread may be a worker of the system that woke the manager.
  release_caf_logger();
  return link;
}

/// In the acceptor's thread.
void peer_network::parts::arrived(arrival guest) {
  auto host = std::make_shared<session_host>();
  host->config = {.other_end = guest.from.other_end,
                  .greeting = config.timing.greeting,
                  .silence = config.timing.silence * 3,
                  .trusted = !tls || guest.from.tls.has_value()};
  host->network = network;
  host->member = member;
  host->seat = std::move(guest.seat);
  host->on_hello_while_waiting = [this](const hello_v1& hello) { hellos.add(hello); };
  host->wire = std::make_shared<wire>(guest.from.socket.get(), config.max_greeting_bytes);
  set_connection_options(guest.from.socket.get(), host->config.silence);
  wires.add(host->wire);
  auto scribe = make_peer_scribe(multiplexer(), std::move(guest.from), host->wire);
  auto session = system->spawn(session_behavior, host);
  // The port is only the name under which the broker finds the actor for this handshake.
  caf::anon_send(inbound, caf::publish_atom_v, std::move(scribe), std::uint16_t{1},
                 caf::actor_cast<caf::strong_actor_ptr>(session),
                 system->message_types(caf::actor_cast<session_face>(session)));
}

void peer_network::parts::end() {
  door.stop();
  if (!system)
    return;
  {
    caf::scoped_actor self{*system};
    self->send(network.manager, end_peers{});
    self->wait_for(network.manager);
  }
  wires.hang_up();
  // What holds actors of the system must go before it.
  network = {};
  inbound = {};
  outbound = {};
  system.reset();
}

peer_network::peer_network(peer_config config)
    : parts_(std::make_unique<parts>(std::move(config))) {}

peer_network::~peer_network() {
  parts_->end();
}

const std::vector<endpoint>& peer_network::addresses() const {
  return parts_->door.addresses();
}

peer_manager_actor peer_network::start(raft::peer_handle member, network_listener listener) {
  parts_->begin(std::move(member), std::move(listener));
  return parts_->network.manager;
}

std::vector<caf::strong_actor_ptr> peer_network::vital() const {
  return {caf::actor_cast<caf::strong_actor_ptr>(parts_->network.manager),
          caf::actor_cast<caf::strong_actor_ptr>(parts_->inbound),
          caf::actor_cast<caf::strong_actor_ptr>(parts_->outbound)};
}

const peer_counters& peer_network::counters() const {
  return *parts_->config.counters;
}

std::map<member_id, member_id> peer_network::dialed_by() const {
  return parts_->hellos.receivers();
}

} // namespace troupe::peer
