#include "actors/watch/remote/authenticator.hpp"

#include "actors/runtime/failure/failure.hpp"
#include "messages/proto/rpc.pb.h"

#include <caf/send.hpp>
#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace troupe::watch {

namespace {

struct authenticator_state {
  authenticator_state() = default;

  static inline const char* name = "watch.authenticator";

  authenticator_config config;
  identity_listener listener;
  /// Tokens that wait for a read index, by subscription.
  std::map<std::uint64_t, std::string> waiting_tokens;
  /// From the last `auth_update`.
  std::shared_ptr<const auth::auth_state> latest;
};

using authenticator_pointer = authenticator_actor::stateful_pointer<authenticator_state>;

void report_failure(authenticator_pointer self, std::uint64_t number, errc error) {
  caf::anon_send(self->state.listener, subscriber_identified{.number = number, .error = error});
}

void call_service(authenticator_pointer self, std::uint64_t number, rpc_method method,
                  std::string body, const std::string& token = {}) {
  call_event call{.call = {.edge = self->state.config.edge, .connection = number},
                  .method = method,
                  .body = blob{std::move(body)},
                  .metadata = std::make_shared<call_metadata>(
                    call_metadata{.token = token, .remote = "subscription port"})};
  caf::anon_send(self->state.config.service, call_batch{{std::move(call)}});
}

enum class token_source : std::uint8_t { subscriber, login };

void identify(authenticator_pointer self, std::uint64_t number, const std::string& token,
              token_source source) {
  self->request(self->state.config.service, caf::infinite, identify_token{token})
    .then(
      [=](caller sender) {
        // Any auth change outdates a JWT, and this subscriber has no token to renew.
        if (source == token_source::login && sender.proven_by == caller::proof::jwt)
          sender.proven_by = caller::proof::simple_token;
        caf::anon_send(self->state.listener,
                       subscriber_identified{.number = number, .sender = std::move(sender)});
      },
      [=](const caf::error&) { report_failure(self, number, errc::unhealthy); });
}

void log_in(authenticator_pointer self, const identify_subscriber& wanted) {
  etcdserverpb::AuthenticateRequest request;
  request.set_name(wanted.credentials.user);
  request.set_password(wanted.credentials.password);
  call_service(self, wanted.number, rpc_method::auth_authenticate, request.SerializeAsString());
}

void on_response(authenticator_pointer self, const rpc_answer& answer) {
  const auto number = answer.call.connection;
  etcdserverpb::AuthenticateResponse response;
  // The service gives these two refusals only after the read index.
  if (const auto waited = self->state.waiting_tokens.extract(number);
      waited
      && (answer.error == errc::none || answer.error == errc::invalid_auth_token
          || answer.error == errc::not_supported_for_learner))
    identify(self, number, waited.mapped(), token_source::subscriber);
  else if (answer.error != errc::none)
    report_failure(self, number, answer.error);
  else if (!response.ParseFromString(std::string{answer.message.view()}.append(answer.tail.view())))
    report_failure(self, number, errc::internal);
  else
    identify(self, number, response.token(), token_source::login);
}

authenticator_actor::behavior_type authenticator_behavior(authenticator_pointer self,
                                                          const authenticator_config& config,
                                                          const identity_listener& listener) {
  self->set_exception_handler(failure_of);
  self->state.config = config;
  self->state.listener = listener;
  self->monitor(listener);
  self->set_down_handler([self](const caf::down_msg&) { self->quit(); });
  return {
    [=](const identify_subscriber& wanted) {
      const auto& token = wanted.credentials.token;
      if (wanted.needs_current_state) {
        self->state.waiting_tokens[wanted.number] = token;
        call_service(self, wanted.number, rpc_method::auth_auth_status, {}, token);
      } else if (token.empty()) {
        log_in(self, wanted);
      } else {
        identify(self, wanted.number, token, token_source::subscriber);
      }
    },
    [=](const rpc_answers& batch) {
      for (const auto& answer : batch.answers)
        on_response(self, answer);
    },
    [=](const member_health& health) { caf::anon_send(self->state.listener, health); },
    [=](const auth_update& update) {
      if (std::exchange(self->state.latest, update.state) != update.state)
        caf::anon_send(self->state.listener, recheck_subscriptions{});
    },
  };
}

} // namespace

authenticator_actor spawn_authenticator(caf::actor_system& core, const authenticator_config& config,
                                        const identity_listener& listener) {
  return core.spawn(authenticator_behavior, config, listener);
}

} // namespace troupe::watch
