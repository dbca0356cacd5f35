#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/error.hpp>
#include <caf/fwd.hpp>
#include <caf/replies_to.hpp>
#include <caf/typed_actor.hpp>
#include <troupe/client.hpp>

namespace troupe {

namespace kv {

/// Ends a subscription. An update that is already in the subscriber's mailbox still arrives.
struct unsubscribe {
  using result = done;

  subscription_id subscription = {};
};

/// To a subscriber: its subscription has ended with an error. No update follows.
struct subscription_ended {
  subscription_id subscription = {};
  error reason{};
};

/// To the owner of a lease, lock or leadership: it is gone, or might have expired.
struct lease_lost {
  lease_id lease = {};
  error reason{};
};

/// Converts the error of a request to a client actor. The outcome of an error that CAF raised, such
/// as a request timeout, is unknown.
error to_error(const caf::error& failure);

template <class Request>
using call_signature = typename caf::replies_to<Request>::template with<typename Request::result>;

template <class Request>
using subscribe_signature = typename caf::replies_to<Request>::template with<subscription_id>;

} // namespace kv

/// The actor face of the client API. Its messages stay within the process. The client applies
/// `client_options::timeout`, so requests can use `caf::infinite`. Requests that are in progress at
/// the same time may be executed in any order.
///
/// The sender of a request owns what it starts. When the sender exits, its subscriptions end, and
/// its leases and locks are released. An owner that has no handler for a `kv::lease_lost` or
/// `kv::subscription_ended` gets an exit message with the reason.
using client_actor = caf::typed_actor<
  // Keys.
  kv::call_signature<kv::put>, kv::call_signature<kv::get>, kv::call_signature<kv::range>,
  kv::call_signature<kv::erase>, kv::call_signature<kv::txn>, kv::call_signature<kv::compact>,
  // After the response, the sender gets each update as a request, and `kv::subscription_ended`
  // after a failure. The next update is sent when its handler has returned, or has delivered its
  // promise.
  kv::subscribe_signature<kv::watch>, kv::subscribe_signature<kv::follow>,
  kv::subscribe_signature<kv::observe_election>, kv::subscribe_signature<kv::observe_cluster>,
  kv::call_signature<kv::unsubscribe>,
  // After the response, the sender may get `kv::lease_lost`.
  kv::call_signature<kv::grant>, kv::call_signature<kv::lock>, kv::call_signature<kv::campaign>,
  // Leases, elections and barriers.
  kv::call_signature<kv::release>, kv::call_signature<kv::proclaim>,
  kv::call_signature<kv::get_election>, kv::call_signature<kv::hold_barrier>,
  kv::call_signature<kv::wait_barrier>,
  // Members.
  kv::call_signature<kv::get_cluster>, kv::call_signature<kv::add_member>,
  kv::call_signature<kv::remove_member>, kv::call_signature<kv::promote_member>,
  kv::call_signature<kv::move_leader>>;

/// A client actor with the requests of <troupe/recipes.hpp>. It is a separate type because programs
/// may implement `client_actor`, which therefore cannot grow.
using recipe_actor = client_actor::extend<
  // After the response, the sender may get `kv::lease_lost`.
  kv::call_signature<kv::semaphore>, kv::call_signature<kv::read_lock>,
  kv::call_signature<kv::write_lock>, kv::call_signature<kv::enter_barrier>,
  kv::call_signature<kv::claim>,
  // Their other steps.
  kv::call_signature<kv::enqueue>, kv::call_signature<kv::leave_barrier>,
  kv::call_signature<kv::acknowledge>>;

/// Spawns an actor that shares the connection of `store`. `system` needs no configuration for it.
/// The actor ends when it has no handles, requests, subscriptions or leases.
client_actor spawn_client(caf::actor_system& system, const client& store);

/// Returns the same actor, which must be from `spawn_client` or `lab::connect`.
recipe_actor with_recipes(const client_actor& store);

} // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::put)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::put_result)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::get)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::get_result)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::range)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::range_result)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::erase)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::erase_result)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::txn)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::txn_result)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::compact)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::done)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::watch)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::follow)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::changes)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::observe_election)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::election_status)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::observe_cluster)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::cluster_status)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::subscription_id)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::unsubscribe)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::subscription_ended)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::grant)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::granted)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::lock)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::campaign)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::acquired)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::lease_lost)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::release)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::proclaim)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::get_election)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::hold_barrier)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::wait_barrier)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::get_cluster)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::add_member)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::member)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::remove_member)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::promote_member)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::move_leader)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::semaphore)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::read_lock)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::write_lock)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::enter_barrier)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::entered)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::leave_barrier)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::enqueue)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::enqueued)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::claim)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::claimed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::kv::acknowledge)
