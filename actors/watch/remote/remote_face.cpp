#include "actors/watch/remote/remote_face.hpp"

#include "actors/auth/audit_log.hpp"
#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/log/log.hpp"

#include <algorithm>
#include <caf/actor_cast.hpp>
#include <caf/make_message.hpp>
#include <caf/send.hpp>
#include <optional>
#include <utility>

namespace troupe::watch {

namespace {

using face_pointer = face_actor::stateful_pointer<face_state>;

constexpr std::size_t max_key_bytes = 65'536;
constexpr std::size_t max_credential_bytes = 65'536;
constexpr std::chrono::milliseconds min_progress_interval{100};
/// A pending timer keeps the memory of a watcher that has ended.
constexpr std::chrono::milliseconds max_progress_interval = std::chrono::minutes{10};

/// Without a sender: other programs need not know of the face what they were not told.
void hand_over(const caf::strong_actor_ptr& to, caf::message content) {
  to->enqueue(nullptr, caf::make_message_id(), std::move(content), nullptr);
}

void refuse(const caf::strong_actor_ptr& subscriber, loss reason) {
  hand_over(subscriber, caf::make_message(lost_v1{reason}));
}

std::optional<std::uint64_t> number_of(const face_state& state, const caf::actor_addr& who) {
  auto found = state.numbers.find(who);
  return found == state.numbers.end() ? std::nullopt : std::optional{found->second};
}

std::optional<std::uint64_t> number_of_sender(face_pointer self) {
  const auto& sender = self->current_sender();
  return sender ? number_of(self->state, caf::actor_cast<caf::actor_addr>(sender)) : std::nullopt;
}

/// The subscriber hears no more.
void forget(face_pointer self, std::uint64_t number) {
  auto& state = self->state;
  auto found = state.subscriptions.find(number);
  if (found == state.subscriptions.end())
    return;
  const auto subscriber = caf::actor_cast<caf::actor_addr>(found->second.subscriber);
  self->demonitor(subscriber);
  state.numbers.erase(subscriber);
  if (const auto& watcher = found->second.watcher) {
    self->demonitor(watcher.address());
    caf::anon_send_exit(watcher, caf::exit_reason::user_shutdown);
    state.numbers.erase(watcher.address());
  }
  // CAF keeps the response handler until a response arrives, which a lost subscriber never sends.
  if (const auto& request = found->second.progress_in_flight)
    self->enqueue(nullptr, *request, caf::make_message(), nullptr);
  state.subscriptions.erase(found);
  *state.config.context->subscriptions = state.subscriptions.size();
}

bool well_formed(const subscribe_v1& wanted) {
  return wanted.start_revision >= 0 && wanted.key.size() + wanted.range_end.size() <= max_key_bytes
         && (wanted.puts || wanted.deletions)
         && !mvcc::key_range::of(wanted.key, wanted.range_end).empty();
}

void end_with(face_pointer self, std::uint64_t number, loss reason) {
  refuse(self->state.subscriptions.at(number).subscriber, reason);
  forget(self, number);
}

void deny(face_pointer self, std::uint64_t number, errc error) {
  auth::audit_denial("Subscribe", self->state.subscriptions.at(number).sender, error);
  end_with(self, number,
           error == errc::permission_denied ? loss::permission_denied : loss::unauthenticated);
}

/// Ends a running subscription if `current` does not permit it. Its token may have expired.
/// @returns whether it goes on.
bool check_permission(face_pointer self, std::uint64_t number, const auth::auth_state& current) {
  const auto& entry = self->state.subscriptions.at(number);
  if (current.permissions_of(entry.sender).allow(auth::access::read, entry.interest.keys))
    return true;
  deny(self, number, entry.sender.user.empty() ? errc::user_empty : errc::permission_denied);
  return false;
}

void check_all_permissions(face_pointer self) {
  const auto current = self->state.config.context->auth->get();
  auto& all = self->state.subscriptions;
  for (auto next = all.begin(); next != all.end();)
    if (const auto& [number, entry] = *next++; entry.watcher)
      check_permission(self, number, *current);
}

void start_watcher(face_pointer self, std::uint64_t number) {
  auto& state = self->state;
  auto& entry = state.subscriptions.at(number);
  entry.watcher = spawn_remote_watcher(*state.config.core, state.config.context,
                                       {.face = self,
                                        .number = number,
                                        .interest = entry.interest,
                                        .start_revision = entry.start_revision,
                                        .progress_interval = entry.progress_interval,
                                        .user = entry.sender.user});
  self->monitor(entry.watcher);
  state.numbers[entry.watcher.address()] = number;
}

/// Starts a subscription if `sender` may read its range. This member may not have applied a login
/// or a grant yet, so it checks again after a read index before it refuses.
void begin(face_pointer self, std::uint64_t number, caller sender) {
  auto& state = self->state;
  auto& entry = state.subscriptions.at(number);
  const auto current = state.config.context->auth->get();
  const bool is_unknown = sender.proven_by == caller::proof::invalid_token;
  // While auth is off, credentials are not checked and so prove nothing.
  entry.sender = current->enabled ? std::move(sender) : caller{};
  entry.sender.remote = "subscription port";
  const auto error = current->check_range(entry.sender, auth::access::read, entry.interest.keys);
  if (const auto token = std::exchange(entry.unconfirmed_token, {});
      token && (is_unknown || error != errc::none))
    caf::anon_send(state.authenticator, identify_subscriber{number, {.token = *token}, true});
  else if (error == errc::none)
    start_watcher(self, number);
  else
    deny(self, number, error);
}

/// Adds a subscription of the current sender, without starting it. @returns nothing if refused.
std::optional<std::uint64_t> admit(face_pointer self, const subscribe_v1& wanted,
                                   const credentials_v1& credentials) {
  auto& state = self->state;
  const auto& subscriber = self->current_sender();
  const auto credential_bytes =
    credentials.user.size() + credentials.password.size() + credentials.token.size();
  if (!subscriber)
    return std::nullopt;
  if (auto number = number_of_sender(self)) {
    end_with(self, *number, loss::malformed);
  } else if (!well_formed(wanted) || credential_bytes > max_credential_bytes) {
    refuse(subscriber, loss::malformed);
  } else if (!state.serving) {
    refuse(subscriber, loss::disconnected);
  } else if (state.subscriptions.size() >= state.config.context->max_subscriptions) {
    refuse(subscriber, loss::too_many);
  } else {
    self->monitor(subscriber);
    state.numbers[caf::actor_cast<caf::actor_addr>(subscriber)] = ++state.last_number;
    state.subscriptions[state.last_number] = {
      .subscriber = subscriber,
      .interest = {.keys = mvcc::key_range::of(wanted.key, wanted.range_end),
                   .puts = wanted.puts,
                   .deletions = wanted.deletions,
                   .previous = wanted.previous},
      .start_revision = wanted.start_revision};
    *state.config.context->subscriptions = state.subscriptions.size();
    return state.last_number;
  }
  return std::nullopt;
}

/// @param progress_interval 0: no progress messages.
void on_subscribe(face_pointer self, const subscribe_v1& wanted, const credentials_v1& credentials,
                  std::chrono::milliseconds progress_interval = {}) {
  const auto number = admit(self, wanted, credentials);
  if (!number)
    return;
  auto& entry = self->state.subscriptions.at(*number);
  entry.progress_interval = progress_interval;
  if (!credentials.token.empty() || credentials == credentials_v1{})
    entry.unconfirmed_token = credentials.token;
  if (const auto& authority = self->state.config.context->authority) {
    entry.access = authority->open(
      credentials, [face = face_actor{self}, number = *number](access_update update) {
        caf::anon_send(face, subscription_access{number, std::move(update)});
      });
    entry.access->request({entry.interest.keys});
  } else if (credentials == credentials_v1{}) {
    begin(self, *number, {});
  } else {
    caf::anon_send(self->state.authenticator, identify_subscriber{*number, credentials});
  }
}

loss loss_of_login(errc error) {
  switch (error) {
  case errc::too_many_requests:
    return loss::too_many;
  case errc::no_leader:
  case errc::leader_changed:
  case errc::not_supported_for_learner:
  case errc::unhealthy:
  case errc::not_serving:
  case errc::deadline_exceeded:
  case errc::timeout:
  case errc::timeout_leader_failure:
  case errc::timeout_connection_lost:
  case errc::timeout_waiting_for_apply:
    return loss::disconnected;
  default:
    return loss::unauthenticated;
  }
}

void on_identified(face_pointer self, const subscriber_identified& result) {
  if (!self->state.subscriptions.contains(result.number))
    return;
  // A member that cannot serve may not know yet that auth is on.
  if (result.error == errc::none
      || (result.error != errc::not_serving && !self->state.config.context->auth->get()->enabled))
    begin(self, result.number, result.sender);
  else
    end_with(self, result.number, loss_of_login(result.error));
}

void on_access(face_pointer self, std::uint64_t number, const access_update& update) {
  if (!self->state.subscriptions.contains(number))
    return;
  const auto error =
    update.kind == access_update::what::decided ? update.verdicts.at(0) : update.error;
  if (error == errc::none) {
    start_watcher(self, number);
  } else if (error == range_not_served) {
    log::warn("refused a subscription outside the prefixes that this relay serves");
    end_with(self, number, loss::malformed);
  } else {
    end_with(self, number,
             error == errc::permission_denied ? loss::permission_denied : loss_of_login(error));
  }
}

/// Sends progress as a request, which CAF acknowledges once the subscriber has handled it. Until
/// then further progress is dropped, so that it cannot pile up for a stalled subscriber.
void send_progress(face_pointer self, std::uint64_t number, const progress_v1& progress) {
  auto& entry = self->state.subscriptions.at(number);
  if (entry.progress_in_flight)
    return;
  const auto handled = [=] {
    auto& all = self->state.subscriptions;
    if (const auto found = all.find(number); found != all.end())
      found->second.progress_in_flight.reset();
  };
  using progress_receiver = caf::typed_actor<caf::reacts_to<progress_v1>>;
  const auto request =
    self->request(caf::actor_cast<progress_receiver>(entry.subscriber), caf::infinite, progress);
  request.then(handled, [=](const caf::error&) { handled(); });
  entry.progress_in_flight = request.id();
}

// The auth state that is read here is at least as new as the parcel's events.
void on_parcel(face_pointer self, const remote_parcel& parcel) {
  auto found = self->state.subscriptions.find(parcel.number);
  if (found == self->state.subscriptions.end()
      || !check_permission(self, parcel.number, *self->state.config.context->auth->get()))
    return;
  if (parcel.content.match_elements<progress_v1>())
    send_progress(self, parcel.number, parcel.content.get_as<progress_v1>(0));
  else
    hand_over(found->second.subscriber, parcel.content);
  if (parcel.last)
    forget(self, parcel.number);
}

/// A subscriber, its program, or the connection to it has ended; or a watcher that failed.
void on_down(face_pointer self, const caf::actor_addr& who) {
  auto number = number_of(self->state, who);
  if (!number)
    return;
  const auto& entry = self->state.subscriptions.at(*number);
  if (entry.watcher.address() == who)
    refuse(entry.subscriber, loss::failed);
  forget(self, *number);
}

} // namespace

// The watchers do not monitor the face, because CAF would keep each of them until the face ends.
face_state::~face_state() {
  for (const auto& [number, each] : subscriptions)
    if (each.watcher)
      caf::anon_send_exit(each.watcher, caf::exit_reason::user_shutdown);
}

face_actor::behavior_type face_behavior(face_pointer self, const face_config& config) {
  self->state.config = config;
  self->set_exception_handler(failure_of);
  // Whoever reaches the port can send these: neither ends the face nor fills the log.
  self->set_exit_handler([](const caf::exit_msg&) {});
  self->set_default_handler(caf::drop);
  self->set_down_handler([self](const caf::down_msg& down) { on_down(self, down.source); });
  return {
    [=](const subscribe_v1& wanted) { on_subscribe(self, wanted, {}); },
    [=](const credit_v1& credit) {
      if (auto number = number_of_sender(self))
        caf::anon_send(self->state.subscriptions.at(*number).watcher, credit);
    },
    [=](const unsubscribe_v1&) {
      if (auto number = number_of_sender(self))
        forget(self, *number);
    },
    [=](const subscribe_v2& wanted) { on_subscribe(self, wanted.request, wanted.credentials); },
    [=](const subscribe_v3& wanted) {
      on_subscribe(self, wanted.request, wanted.credentials,
                   std::clamp(std::chrono::milliseconds{wanted.progress_interval_ms},
                              min_progress_interval, max_progress_interval));
    },
    [=](const subscription_access& access) { on_access(self, access.number, access.update); },
    [=](const remote_parcel& parcel) { on_parcel(self, parcel); },
    [=](const subscriber_identified& result) { on_identified(self, result); },
    [=](recheck_subscriptions) { check_all_permissions(self); },
    [=](const member_health& health) {
      self->state.serving = health.serving;
      while (!health.serving && !health.keeps_watches && !self->state.subscriptions.empty())
        end_with(self, self->state.subscriptions.begin()->first, loss::disconnected);
    },
    [=](const authenticate_with& introduction) {
      self->state.authenticator = introduction.authenticator;
    },
    [=](end_subscriptions) { self->quit(); },
  };
}

} // namespace troupe::watch
