#include "actors/mesh/router_context.hpp"

#include "actors/client/api/call_context.hpp"
#include "actors/mesh/codec.hpp"
#include "actors/scheduler/callback_actor.hpp"

#include <atomic>
#include <caf/send.hpp>
#include <fmt/format.h>
#include <utility>

namespace troupe::meshes {

namespace {

/// Passes the first response to one request on to the router, or an error if none can come.
class response_forwarder {
public:
  response_forwarder(caf::strong_actor_ptr router, std::function<void(const caf::message&)> handler)
      : router_{std::move(router)}, handler_{std::move(handler)} {}

  ~response_forwarder() {
    if (!is_done_.test())
      forward(caf::make_message(unknown_outcome(
                kv::error_code::other, "the actor dropped the request without a response")),
              nullptr);
  }

  response_forwarder(const response_forwarder&) = delete;
  response_forwarder& operator=(const response_forwarder&) = delete;

  void forward(caf::message response, caf::execution_unit* unit) {
    if (!is_done_.test_and_set())
      router_->enqueue(
        nullptr, caf::make_message_id(),
        caf::make_message(continuation{std::bind_front(std::move(handler_), std::move(response))}),
        unit);
  }

private:
  caf::strong_actor_ptr router_;
  std::function<void(const caf::message&)> handler_;
  std::atomic_flag is_done_;
};

} // namespace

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
  auto sender = make_callback_actor(
    self->system(),
    [forwarder = std::make_unique<response_forwarder>(self->ctrl(), std::move(on_response))](
      auto& element, caf::execution_unit* unit) {
      if (element.mid.is_response())
        forwarder->forward(element.move_content_to_message(), unit);
    });
  actor->enqueue(std::move(sender), self->new_request_id(caf::message_priority::normal),
                 std::move(content), self->context());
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
