#include "actors/lab/network/process_host.hpp"

#include "actors/lab/network/gateway.hpp"
#include "actors/lab/network/node_scheduler.hpp"
#include "actors/scheduler/random_node_id.hpp"

#include <caf/event_based_actor.hpp>
#include <caf/io/basp_broker.hpp>
#include <caf/io/doorman.hpp>
#include <caf/io/middleman.hpp>
#include <caf/send.hpp>
#include <fmt/format.h>
#include <future>
#include <random>
#include <utility>

namespace troupe::lab::detail {

namespace {

constexpr std::uint64_t request_limit = std::uint64_t{1} << 60;

std::uint64_t random_number(std::uint64_t low, std::uint64_t high) {
  std::random_device source;
  return std::uniform_int_distribution{low, high}(source);
}

} // namespace

process_host::process_host(const definition& experiment, process_settings settings,
                           unique_socket listener, event_log& log)
    : experiment_{experiment}, settings_{std::move(settings)}, log_{log} {
  configure();
  system_ = std::make_unique<caf::actor_system>(config_);
  system_->await_actors_before_shutdown(false);
  // With a random first request, a response to the previous process matches no request of this one.
  runtime_.emplace(experiment_, *system_, *this,
                   runtime_settings{.id = settings_.id,
                                    .seed = random_number(0, UINT64_MAX),
                                    .first_request = random_number(1, request_limit / 2),
                                    .switches = settings_.switches});
  gateway_ = spawn_gateway(*system_, network_identity_of(experiment_, settings_.id),
                           [this](const packet& incoming) { receive(incoming); });
  auto& middleman = system_->middleman();
  const auto broker = middleman.named_broker<caf::io::basp_broker>(caf::atom("BASP"));
  for (node_id id = 1; id <= experiment_.nodes.size(); ++id)
    if (id != settings_.id)
      peers_.try_emplace(id, *system_, broker,
                         peer_description{experiment_.at(id).name,
                                          network_identity_of(experiment_, id),
                                          settings_.addresses.at(id - 1)},
                         log_);
  on_worker([this] { runtime_->start(); });
  caf::anon_send(broker, caf::publish_atom::value,
                 middleman.backend().new_doorman(listener.release()),
                 settings_.addresses.at(settings_.id - 1).port,
                 caf::actor_cast<caf::strong_actor_ptr>(gateway_), std::set<std::string>{});
}

void process_host::configure() {
  config_.load<caf::io::middleman>();
  config_.load<random_node_id>();
  config_.set("middleman.workers", std::size_t{0});
  // Closes the connection to a silent peer, and so bounds what CAF buffers for it.
  config_.set("middleman.heartbeat-interval", caf::timespan{std::chrono::seconds{1}});
  config_.set("middleman.connection-timeout", caf::timespan{std::chrono::seconds{5}});
  experiment_.register_messages(config_);
  // The links hold actors, so they must not outlive the system. Its clock thread may send to them,
  // so they must outlive that thread.
  use_node_scheduler(config_, {.before_step = [this](auto& actor) { runtime_->before_step(actor); },
                               .after_step = [this] { after_step(); },
                               .after_stop = [this] { runtime_.reset(); }});
}

process_host::~process_host() {
  peers_.clear();
  caf::anon_send_exit(std::exchange(gateway_, nullptr), caf::exit_reason::kill);
  system_.reset();
}

bool process_host::stop(std::chrono::seconds timeout) {
  {
    const std::scoped_lock lock{send_mutex_};
    is_down_ = true;
  }
  for (auto& [id, peer] : peers_)
    peer.request_stop();
  const auto stopped = std::make_shared<std::promise<void>>();
  auto result = stopped->get_future();
  on_worker([this, stopped] {
    runtime_->stop();
    runtime_->end_actors();
    stopped->set_value();
  });
  return result.wait_for(timeout) == std::future_status::ready;
}

void process_host::on_worker(std::function<void()> task) {
  system_->spawn<caf::hidden>([](const std::function<void()>& run) { run(); }, std::move(task));
}

void process_host::after_step() {
  runtime_->after_step();
  if (is_down_)
    return;
  if (auto state = runtime_->describe_state(); state != printed_state_) {
    printed_state_ = std::move(state);
    log_.print("state", runtime_->state() != nullptr ? printed_state_ : "none: the actor has quit");
  }
}

void process_host::receive(const packet& incoming) {
  if (is_down_)
    return;
  if (incoming.from >= 1 && incoming.from <= experiment_.nodes.size() && incoming.to == settings_.id
      && incoming.kind <= packet_kind::frame && incoming.request < request_limit)
    runtime_->receive(incoming);
  else if (!std::exchange(has_reported_bad_packet_, true))
    log_.print("error", fmt::format("dropping invalid packets, the first from node {} to node {}",
                                    incoming.from, incoming.to));
}

void process_host::send(packet outgoing, const caf::message&) {
  const std::scoped_lock lock{send_mutex_};
  if (is_down_)
    return;
  const auto to = outgoing.to;
  if (to == settings_.id)
    caf::anon_send(gateway_, to_message(std::move(outgoing)));
  else
    peers_.at(to).send(to_message(std::move(outgoing)));
}

void process_host::fail(std::string reason) {
  if (!is_down_.exchange(true))
    settings_.on_failure(reason);
}

void process_host::record(sim::trace_event::type kind, const std::string& text) {
  if (kind == sim::trace_event::type::note && !is_down_)
    log_.print("note", text);
}

storage::file_system& process_host::files() {
  return files_;
}

std::string process_host::directory() const {
  return settings_.directory;
}

void process_host::disk_failed(const std::string& reason) {
  fail("disk error: " + reason);
}

caf::strong_actor_ptr process_host::connect_store(std::chrono::milliseconds timeout) {
  return experiment_.store->connect(*system_, settings_.endpoints, timeout);
}

std::size_t process_host::invoke(operation invoked) {
  if (operations_.size() == max_operations)
    operations_.erase(operations_.begin());
  const auto index = ++last_operation_;
  if (!is_down_)
    log_.print("invoke", fmt::format("#{} {}", index, invoked.text));
  operations_.emplace(index, std::move(invoked.text));
  return index;
}

void process_host::complete(std::size_t index, std::any, const std::string& text) {
  end_operation(index, "-> " + text);
}

void process_host::cancel(std::size_t index) {
  end_operation(index, "canceled");
}

void process_host::end_operation(std::size_t index, const std::string& outcome) {
  if (const auto ended = operations_.extract(index); ended && !is_down_)
    log_.print("return", fmt::format("#{} {} {}", index, ended.mapped(), outcome));
}

} // namespace troupe::lab::detail
