#include "actors/relay/relay_parts.hpp"

#include "actors/admission/memory_plan.hpp"
#include "actors/node/data/seed.hpp"
#include "actors/node/wiring/core_settings.hpp"
#include "actors/relay/feed/prefix_set.hpp"
#include "actors/relay/relay_families.hpp"
#include "actors/relay/relay_path.hpp"
#include "actors/relay/relay_settings.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/monotonic_clock.hpp"
#include "actors/runtime/resources/thread_defaults.hpp"
#include "actors/runtime/resources/usable_memory.hpp"
#include "messages/version.hpp"

#include <algorithm>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>
#include <sys/socket.h>
#include <utility>

namespace troupe::relays {

namespace {

/// Stands for the upstream's leader, whose id a relay does not need.
constexpr member_id some_leader{1};

std::unique_ptr<caf::actor_system_config> make_system_config(unsigned client_io_threads) {
  const auto cpus = available_cpus();
  const std::size_t workers = thread_defaults_for(cpus).scheduler_workers;
  log::info("sized the thread pools", {{"available-cpus", cpus},
                                       {"scheduler-workers", workers},
                                       {"client-io-threads", client_io_threads}});
  auto config = std::make_unique<caf::actor_system_config>();
  register_messages(*config);
  config->set("scheduler.policy", caf::atom("sharing"));
  config->set("scheduler.max-threads", workers);
  return config;
}

std::shared_ptr<metrics::node_metrics> make_metrics() {
  auto result = std::make_shared<metrics::node_metrics>(
    metrics::metrics_identity{.server_version = std::string{etcd_version}, .is_relay = true},
    metrics::metrics_detail::basic);
  // The health pages then leave the verdict to their probes, which name the relay's problem.
  result->counters()->raft.leader.set(some_leader.value);
  return result;
}

/// Returns whether a client without a certificate could reach the cluster with the relay's.
bool lends_certificate(const relay_config& config, const node_config& port) {
  return !config.upstream_tls.certificate.empty()
         && (!verifies_clients(port) || !config.listen_subscription.empty()
             || !std::ranges::all_of(config.listen_client, &listen_address::tls));
}

template <class Handle>
caf::strong_actor_ptr pointer_to(const Handle& handle) {
  return caf::actor_cast<caf::strong_actor_ptr>(handle);
}

} // namespace

relay_parts::relay_parts(relay_config config, std::shared_ptr<clients::io_loop> loop,
                         std::shared_ptr<watch::subscriber_set> subscribers)
    : config_(std::move(config)), loop_(std::move(loop)), id_(make_relay_id(draw_seed())),
      port_config_(port_config_of(config_)), time_(std::make_shared<monotonic_clock>()),
      output_(std::make_shared<output_budget>(
        memory_plan::unsent_output.of_relay(config_.memory_budget_bytes))),
      metrics_(make_metrics()), system_config_(make_system_config(config_.client_io_threads)),
      system_(std::make_unique<caf::actor_system>(*system_config_)),
      subscribers_(std::move(subscribers)) {}

relay_parts::~relay_parts() {
  subscription_port_.reset();
  drain(std::chrono::milliseconds{0});
  subscribers_->suspend();
  for (const auto& actor : std::exchange(actors_, {})) {
    caf::anon_send_exit(actor, caf::exit_reason::user_shutdown);
    caf::scoped_actor {
      *system_
    } -> wait_for(actor);
  }
  forwarder_.reset();
  renewal_streams_.reset();
  authority_.reset();
  cache_link_.reset();
  feed_.reset();
  router_ = {};
  cache_ = nullptr;
  service_ = nullptr;
  keep_alives_ = nullptr;
  pages_ = nullptr;
  gateway_ = nullptr;
  supervisor_ = nullptr;
  // Waits for the remaining actors. They may still send to the edges, whose systems end after this.
  system_->await_all_actors_done();
  port_.release();
}

relay_config relay_parts::start() {
  port_.listen(port_config_);
  config_.listen_client = port_config_.listen_client;
  config_.listen_metrics = port_config_.listen_metrics;
  reserve_subscription_ports();
  connect_upstream();
  spawn_keep_alives();
  spawn_actors();
  port_.serve(port_config_,
              {.calls = service_,
               .pages = pages_,
               .gateway = gateway_,
               .supervisor = supervisor_,
               .output = output_,
               .introduce = [this](const auto& edge) { introduce(edge); },
               .request_bytes = memory_plan::requests.of_relay(config_.memory_budget_bytes),
               .v2_refusal =
                 "a relay does not serve the v2 API; connect to a member that runs with "
                 "--enable-v2"},
              *metrics_, time_);
  log::info("started a relay", {{"relay-id", id_}});
  return config_;
}

void relay_parts::drain(std::chrono::milliseconds timeout) {
  if (supervisor_)
    caf::anon_send(supervisor_, stand_down{});
  port_.end(timeout);
}

bool relay_parts::is_healthy() {
  bool result = false;
  const caf::scoped_actor self{*system_};
  self->request(service_, std::chrono::seconds{1}, get_relay_health{})
    .receive([&](bool healthy) { result = healthy; }, [](const caf::error&) {});
  return result;
}

void relay_parts::reserve_subscription_ports() {
  for (auto& address : config_.listen_subscription) {
    if (address.port == 0)
      address.port = local_end(listen_tcp({address.host, 0}, {}).get()).port;
    // The socket stops listening but stays bound, and SO_REUSEADDR lets the real one bind too.
    ::shutdown(reserved_ports_.emplace_back(listen_tcp({address.host, address.port}, {})).get(),
               SHUT_RD);
  }
}

void relay_parts::connect_upstream() {
  endpoints_ = std::make_unique<endpoint_monitor>(*loop_, id_, endpoints_of(config_, loop_),
                                                  lends_certificate(config_, port_config_)
                                                    && !config_.allow_anonymous_clients);
  const auto spread = clients::next_spread();
  own_connection_ = std::make_unique<clients::connection>(
    loop_, endpoints_->make_channels(upstream_identity::relay),
    clients::connection_options{
      .user = config_.user, .password = config_.password, .spread = spread});
  callers_connection_ = std::make_unique<clients::connection>(
    loop_, endpoints_->make_channels(upstream_identity::anonymous),
    clients::connection_options{.ride_out_outages = false, .spread = spread});
  if (config_.endpoints_auto_sync_interval.count() > 0)
    sync_ = std::make_unique<endpoint_sync>(*own_connection_, config_,
                                            std::bind_front(&relay_parts::sync_endpoints, this));

  const auto feeding = feed_config_of(config_);
  feed_ = std::make_unique<feed>(
    *system_, loop_, *own_connection_, feeding,
    feed_handlers{.on_ready = [this](const feed_actors& source) { on_ready(source); },
                  .on_reset = [this](const std::string& reason) { on_reset(reason); },
                  .on_leader =
                    [this](bool has_leader) {
                      caf::anon_send(service_,
                                     raft_status{.leader = has_leader ? some_leader : member_id{}});
                    },
                  .on_update = [this](feed_update&& next) { on_update(std::move(next)); },
                  .on_new_stream = [this] { on_new_stream(); },
                  .may_publish = [this] { return authority_->is_current(); }},
    metrics::meter{time_, metrics_->counters()});
  cache_link_ = std::make_shared<cache_link>(*own_connection_, *callers_connection_, *feed_);

  const access_options access{.serves = [prefixes = prefix_set{config_.prefixes}](
                                          const auto& keys) { return prefixes.covers(keys); }};
  authority_ = std::make_unique<upstream_authority>(
    loop_, *callers_connection_, std::vector<std::pair<std::string, std::string>>{}, access);

  const auto forwarding = forwarder_config_of(config_);
  forwarder_ = std::make_shared<forwarder>(
    *callers_connection_, *endpoints_, forwarding,
    forwarder_handlers{
      .on_header =
        [this](const etcdserverpb::ResponseHeader& header) {
          feed_->note_revision(header.revision());
          feed_->note_term(header.raft_term());
        },
      .on_compaction = [this](std::int64_t revision) { feed_->note_compaction(revision); },
      .send = [this](std::vector<rpc_answer>&& answers) { router_.send(std::move(answers)); }});

  // The pages end before the feed.
  metrics_->add_families([this, feeding, checks = access.counters,
                          calls = forwarding.counters](metrics::family_writer& to) {
    write_feed(feed_->statistics(), feeding, to);
    write_forwarding(*calls, *keep_alive_counters_, to);
    write_access(*checks, to);
  });
}

void relay_parts::sync_endpoints(const synced_urls& urls) {
  const auto extend = [this](clients::connection& to, upstream_identity identity) {
    for (auto& channel : endpoints_->make_channels(identity, to.endpoint_count()))
      to.add_endpoint(std::move(channel));
  };
  endpoints_->retire_unless([&](const std::string& name) { return urls.contains(name); });
  for (const auto& [name, url] : urls) {
    if (endpoints_->has(name))
      continue;
    auto single = config_;
    single.endpoints = {url};
    endpoints_->add(std::move(endpoints_of(single, loop_).front()));
    extend(*own_connection_, upstream_identity::relay);
    extend(*callers_connection_, upstream_identity::anonymous);
    log::info("added a relay endpoint from the member list", {{"endpoint", name}});
  }
}

void relay_parts::spawn_keep_alives() {
  renewal_streams_ = std::make_shared<upstream_streams>(
    *callers_connection_, [this] { return endpoints_->has_ready_endpoint(); },
    [this](std::vector<stream_report>&& reports) {
      caf::anon_send(keep_alives_, stream_reports{std::move(reports)});
    });
  const auto run =
    [loop = loop_, weak = std::weak_ptr{renewal_streams_}](std::vector<stream_command>&& commands) {
      loop->post([weak, commands = std::move(commands)] {
        if (const auto streams = weak.lock())
          for (const auto& command : commands)
            streams->run(command);
      });
    };
  keep_alives_ =
    system_->spawn(keep_alive_behavior,
                   keep_alive_host{memory_plan::keep_alives.of_relay(config_.memory_budget_bytes),
                                   time_, keep_alive_counters_, run});
}

void relay_parts::spawn_actors() {
  const auto forward = [loop = loop_, weak = std::weak_ptr{forwarder_}](auto&& events) {
    loop->post([weak, events = std::forward<decltype(events)>(events)] {
      if (const auto alive = weak.lock())
        alive->on(events);
    });
  };
  const auto caching = cache_config_of(config_);
  metrics_->add_families([caching](metrics::family_writer& to) { write_cache(caching, to); });
  cache_ =
    cache_link_->spawn(*system_, loop_, {.config = caching, .time = time_, .forward = forward});
  service_ = system_->spawn(relay_service_behavior,
                            std::make_shared<relay_service_host>(
                              relay_service_host{{id_, probe_edge},
                                                 forward,
                                                 [this] { return feed_->statistics().problem; },
                                                 keep_alives_,
                                                 cache_}));
  pages_ =
    system_->spawn(service::http_pages_behavior,
                   std::make_shared<service::http_pages_host>(
                     page_core_of(port_config_, /*is_relay=*/true), service_, metrics_, time_));
  introduce({probe_edge, pages_});
  std::vector<vital_actor> vital{{"pages", pointer_to(pages_)}};
  if (config_.json_gateway) {
    gateway_ = system_->spawn<caf::detached>(
      gateway::gateway_behavior,
      std::make_shared<gateway::gateway_host>(gateway_core_of(port_config_, *metrics_, output_),
                                              service_, time_));
    introduce({gateway_edge, gateway_});
    vital.push_back({"gateway", pointer_to(gateway_)});
  }
  vital.push_back({"cache", pointer_to(cache_)});
  vital.push_back({"relay service", pointer_to(service_)});
  vital.push_back({"keep-alives", pointer_to(keep_alives_)});
  const tick_plan ticks{{service_, cache_, keep_alives_, pages_}, std::chrono::milliseconds{100}};
  actors_.push_back(pointer_to(system_->spawn(ticker_behavior, std::vector{ticks})));
  for (const auto& actor : vital)
    actors_.push_back(actor.handle);
  supervisor_ = system_->spawn<caf::hidden>(supervisor_behavior, vital, config_.on_fatal,
                                            std::function<void(const node_failed&)>{});
  actors_.push_back(pointer_to(supervisor_));
}

void relay_parts::introduce(const service::edge_joined& edge) {
  router_.add(edge);
  caf::anon_send(cache_, edge);
  caf::anon_send(service_, edge);
  caf::anon_send(keep_alives_, edge);
}

void relay_parts::on_ready(const feed_actors& source) {
  subscribers_->attach({source.hub, source.history, source.revision});
  open_subscription_port(source);
  auto host = std::make_shared<watch::watch_service_host>();
  host->config = {.identity = source.identity,
                  .fragment_bytes = max_message_bytes_of(config_),
                  .progress_interval = config_.watch_progress_notify_interval,
                  .seed = draw_seed(),
                  .gateway_edge = gateway_edge};
  host->config.limits.max_watches = memory_plan::max_watches(usable_memory());
  host->config.limits.upstream_term = source.term;
  host->config.limits.budget = output_;
  host->config.limits.auth = auth_epoch_;
  host->config.limits.authority = authority_->handle();
  host->hub = source.hub;
  host->history = source.history;
  host->time = time_;
  host->meter = {time_, metrics_->counters()};
  caf::anon_send(service_, start_watches{std::move(host)});
}

// An interruption can hide a restore or an event, also from the caches of the relays behind this
// one. They may load keys while it lasts, so their streams end again when it is over.
void relay_parts::on_update(feed_update update) {
  const bool is_following = update.state == feed_state::following;
  if (std::exchange(was_following_, is_following) != is_following)
    caf::anon_send(service_, watch::end_relay_streams{});
  cache_link_->on_feed(std::move(update));
}

// A member ends a relay's stream before the first event that follows a change of users or roles.
// This relay does the same for the relays behind it.
void relay_parts::on_new_stream() {
  authority_->recheck_all();
  auth_epoch_->set(std::make_shared<const auth::auth_state>());
}

void relay_parts::on_reset(const std::string& reason) {
  caf::anon_send(service_, end_watches{reason});
  subscribers_->reset();
  subscription_port_.reset();
}

void relay_parts::open_subscription_port(const feed_actors& source) try {
  if (config_.listen_subscription.empty())
    return;
  watch::remote_context context;
  context.hub = source.hub;
  context.history = source.history;
  context.use_budget(output_);
  context.authority = authority_->handle();
  context.max_subscriptions = config_.max_remote_subscriptions;
  subscription_port_ = std::make_unique<watch::remote_port>(*system_, std::move(context));
  for (const auto& address : config_.listen_subscription)
    subscription_port_->listen(address.host, address.port);
} catch (const watch::remote_port_error& failure) {
  caf::anon_send(supervisor_, node_failed{failure.what()});
}

} // namespace troupe::relays
