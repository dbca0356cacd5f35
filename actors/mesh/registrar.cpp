#include "actors/mesh/registrar.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace troupe::meshes {

namespace {

/// A quarter of the default of --max-txn-ops.
constexpr std::size_t keys_per_txn = 32;

} // namespace

void registrar::want(const mesh_key& key, const troupepb::MeshRecord& record) {
  if (wanted_.try_emplace(key, record).second)
    compare(key);
}

void registrar::drop(const mesh_key& key) {
  if (wanted_.erase(key) > 0)
    compare(key);
}

void registrar::compare(const mesh_key& key) {
  to_create_.erase(key);
  to_delete_.erase(key);
  const auto* entry = context_.keys.find(key);
  const bool is_wanted = wanted_.contains(key);
  if (is_wanted && entry == nullptr)
    to_create_.insert(key);
  else if (is_wanted ? !entry->has_lease() : owns(entry))
    to_delete_.insert(key);
}

bool registrar::is_registered() const {
  return std::ranges::all_of(wanted_ | std::views::keys, [this](const mesh_key& key) {
    return key.in == mesh_key::section::owners || owns(context_.keys.find(key));
  });
}

// The client's own thread renews the lease, and would go on while the user's scheduler hangs. Any
// progress counts, however long the router waits for a thread, so load alone ends no lease.
std::function<bool()> registrar::renewal_gate() const {
  return [has_progress = context_.inbox->has_progress, log = context_.log,
          has_logged = false]() mutable {
    const bool is_alive = has_progress->exchange(false);
    if (!std::exchange(has_logged, !is_alive) && !is_alive)
      log(true, "not renewing the lease, so that other processes take over: no actor has run since "
                "the last renewal; look for handlers that block");
    return is_alive;
  };
}

void registrar::on_changed(const std::vector<mesh_key>& changed, bool reset) {
  for (const auto& key : changed)
    compare(key);
  if (reset) {
    is_suspended_ = false;
    awaited_revision_ = 0; // A restore can lower the revision.
  }
}

void registrar::abandon_lease() {
  if (state_ == lease_state::held)
    state_ = lease_state::abandoned;
}

template <class Request, class Handler>
void registrar::call(Request request, Handler on_result) {
  is_busy_ = true;
  // The router calls `step` after each continuation.
  const auto resume = [this] { is_busy_ = false; };
  context_.self->request(context_.store, caf::infinite, std::move(request))
    .then(
      [=, this](const typename Request::result& result) {
        context_.store_problem.clear();
        on_result(result);
        context_.after({}, resume);
      },
      [=, this](const caf::error& failure) {
        context_.retry_store_call("write", kv::to_error(failure), resume);
      });
}

void registrar::step(bool may_revoke) {
  if (is_busy_)
    return;
  if (state_ == lease_state::abandoned && may_revoke) {
    call(kv::release{lease_}, [this](kv::done) { state_ = lease_state::none; });
  } else if (state_ == lease_state::none && !wanted_.empty() && !is_suspended_) {
    const auto ttl = context_.options.ttl;
    call(kv::grant{.ttl = ttl,
                   .margin = std::chrono::milliseconds{ttl} / 5,
                   .may_renew = renewal_gate()},
         [this](const kv::granted& lease) {
           state_ = lease_state::held;
           lease_ = lease.id;
           awaited_revision_ = 0;
         });
  } else if (state_ == lease_state::held && context_.keys.revision() >= awaited_revision_) {
    write_keys();
  }
}

void registrar::write_keys() {
  const auto& keys = context_.keys;
  kv::txn txn;
  // A full store accepts a transaction that only deletes.
  const auto& due = to_delete_.empty() ? to_create_ : to_delete_;
  // From the last key, so that shards do not wait behind many names.
  for (auto it = due.rbegin(); it != due.rend() && txn.conditions.size() < keys_per_txn; ++it) {
    const auto key = keys.stored_key(*it);
    if (const auto* entry = keys.find(*it))
      txn.when(kv::create_revision(key) == entry->create_revision).then(kv::erase{key});
    else
      txn.when(kv::missing(key))
        .then(kv::put{key, directory::stored_value(wanted_.at(*it)), lease_});
  }
  if (txn.conditions.empty())
    return;
  // A condition fails only because of a change that the directory has yet to show.
  call(std::move(txn), [this, planned_at = keys.revision()](const kv::txn_result& result) {
    awaited_revision_ =
      result.succeeded ? result.revision : std::min(planned_at + 1, result.revision);
  });
}

} // namespace troupe::meshes
