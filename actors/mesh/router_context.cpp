#include "actors/mesh/router_context.hpp"

#include "actors/client/api/call_context.hpp"
#include "actors/mesh/delivery.hpp"
#include "actors/mesh/response_forwarder.hpp"

#include <caf/send.hpp>
#include <fmt/format.h>
#include <utility>

namespace troupe::meshes {

router_context::router_context(router_actor::pointer router, router_config config)
    : router_config{std::move(config)}, self{router}, keys{options.prefix} {}

time_point router_context::now() const {
  return self->clock().now();
}

void router_context::after(std::chrono::milliseconds delay, std::function<void()> callback) const {
  if (delay.count() <= 0)
    self->send(router_actor{self}, continuation{std::move(callback)});
  else
    self->delayed_send(router_actor{self}, clients::bounded(delay),
                       continuation{std::move(callback)});
}

void router_context::on_exit(const caf::strong_actor_ptr& actor,
                             std::function<void(const caf::error&)> callback) const {
  actor->get()->attach_functor(
    [router = router_actor{self}, callback = std::move(callback)](const caf::error& reason) {
      caf::anon_send(router, continuation{std::bind_front(callback, reason)});
    });
}

void router_context::request(const caf::strong_actor_ptr& actor, caf::message content,
                             std::function<void(const caf::message&)> on_response) const {
  actor->enqueue(response_forwarder::make(inbox, std::move(on_response)),
                 self->new_request_id(caf::message_priority::normal), std::move(content),
                 self->context());
}

void router_context::after_mailbox(const caf::strong_actor_ptr& actor,
                                   std::function<void()> callback) const {
  actor->enqueue(response_forwarder::make(
                   inbox, [callback = std::move(callback)](const caf::message&) { callback(); }),
                 caf::make_message_id(), ignored_message(), self->context());
}

bool router_context::send(link_id link, const frame& content, const tuple_type* payload) {
  if (link == local_link) {
    self->send(router_actor{self}, frame_received{link, std::make_shared<const frame>(content)});
    return true;
  }
  if (!std::exchange(is_flush_scheduled_, true))
    after({}, [this] {
      is_flush_scheduled_ = false;
      network->flush();
    });
  return network->send(link, content, payload);
}

troupepb::MeshRecord router_context::own_record() const {
  troupepb::MeshRecord record;
  record.set_address(network->address());
  record.set_run(run);
  return record;
}

void router_context::report(std::string problem, std::size_t count) {
  last_problem_ = std::move(problem);
  unreported_ += count;
  if (!has_reported_)
    report_next();
}

void router_context::retry_store_call(const char* verb, const kv::error& failure,
                                      std::function<void()> retry) {
  const auto problem = fmt::format("cannot {} the keys of the mesh: {}", verb, failure.what());
  store_problem = "; " + problem;
  report(problem);
  after(std::chrono::milliseconds{200}, std::move(retry));
}

void router_context::report_next() {
  has_reported_ = flush_problems();
  if (has_reported_)
    after(std::chrono::seconds{1}, [this] { report_next(); });
}

bool router_context::flush_problems() {
  const auto count = std::exchange(unreported_, 0);
  if (count > 0)
    log(true, count == 1 ? last_problem_
                         : fmt::format("{} (and {} earlier problems)", last_problem_, count - 1));
  return count > 0;
}

} // namespace troupe::meshes
