#include "actors/client/api/lease_holder.hpp"

#include "actors/client/api/errors.hpp"
#include "actors/client/api/requests.hpp"
#include "actors/client/recipes/lease_keeper.hpp"

#include <algorithm>
#include <utility>

namespace troupe::clients {

lease_holder::lease_holder(const call_context& on, hold_request request, hold_handlers handlers)
    : on_{on}, request_{std::move(request)}, handlers_{std::move(handlers)} {
  // An empty name would make every key under "/" a contender.
  const bool lacks_name = request_.what != hold_request::kind::lease && request_.name.empty();
  if (lacks_name || request_.mode.holders < 1) {
    step_ = on_.start_timer({}, [this, lacks_name] {
      end(kv::error{kv::error_code::invalid_argument,
                    lacks_name ? "a lock, election, barrier or queue needs a name"
                               : "the number of permits or participants must be positive"});
    });
    return;
  }
  if (request_.timeout) {
    // The extra second is for leaving the queue in the usual way.
    request_.max_wait = std::min(request_.max_wait, *request_.timeout);
    timeout_timer_ = on_.start_timer(bounded(*request_.timeout) + std::chrono::seconds{1}, [this] {
      end(kv::error{kv::error_code::timeout, "timed out while waiting for " + request_.name});
    });
  }
  if (request_.lease != lease_id{})
    keep(request_.lease, on_.after(request_.timeout.value_or(on_.timeout)));
  else
    grant(request_.ttl);
}

void lease_holder::grant(std::chrono::seconds ttl) {
  on_abandoned_grant_ = std::make_shared<std::function<void(lease_id)>>();
  step_ = on_.to.call(wire::grant_request{ttl},
                      {.deadline = on_.after(request_.timeout.value_or(on_.timeout))},
                      [this, on_abandoned = on_abandoned_grant_, sent = on_.to.loop().now()](
                        const call_status& status, const wire::lease_response& response) {
                        if (*on_abandoned)
                          return (*on_abandoned)(response.lease.id);
                        on_abandoned_grant_.reset();
                        if (status.ok())
                          on_granted(response, sent);
                        else
                          end(error_of(status));
                      });
}

operation_ptr lease_holder::take_grant(std::function<void(lease_id)> on_granted) {
  if (on_abandoned_grant_ == nullptr)
    return nullptr;
  *on_abandoned_grant_ = std::move(on_granted);
  return std::move(step_);
}

void lease_holder::on_granted(const wire::lease_response& response, time_point sent) {
  release_.lease = response.lease.id;
  cluster_ = {response.header.cluster};
  // See `lock_mode::owner`. The new lease is not renewed.
  if (request_.lease != lease_id{}) {
    release_.key = queue_key(request_.name, release_.lease.value);
    request_.mode.owner = request_.lease;
    return acquire();
  }
  lease_ = response.lease;
  const auto now = on_.to.loop().now();
  if (now - sent <= bounded(lease_.ttl) / 3)
    return start_holding(sent);
  // The grant has waited for a connection or a leader. Counted from `sent`, the lease could be lost
  // before the caller gets it.
  step_ = renew_lease(on_.to, lease_.id.value, on_.options(),
                      [this, now](const call_status& status, const auto&) {
                        if (status.ok())
                          start_holding(now);
                        else
                          end(read_error_of(status));
                      });
}

void lease_holder::start_holding(time_point renewed) {
  const auto valid_until = renewed + bounded(lease_.ttl);
  extend(valid_until);
  keep(lease_.id, valid_until);
  acquire();
}

void lease_holder::keep(lease_id lease, time_point valid_until) {
  renewals_ = keep_alive(on_.to, lease.value, valid_until,
                         {.on_renewed = std::bind_front(&lease_holder::on_renewed, this),
                          .on_lost = [this](const call_status& status) { on_lease_lost(status); },
                          .may_renew = request_.may_renew});
}

void lease_holder::on_renewed(const wire::lease_response& response, time_point valid_until) {
  const bool is_adopted = lease_.id == lease_id{};
  const bool is_lock = request_.what != hold_request::kind::lease;
  if (is_adopted)
    lease_ = {request_.lease, response.lease.ttl};
  extend(valid_until);
  if (is_adopted && is_lock) {
    grant(lease_.ttl);
  } else if (is_adopted) {
    release_.lease = lease_.id;
    acquire();
  } else if (is_lock) {
    check_history(response.header);
  }
}

void lease_holder::acquire() {
  if (request_.what == hold_request::kind::lease) {
    timeout_timer_.reset();
    return handlers_.on_acquired(lease_, {{{lease_.id}}, {}, release_});
  }
  auto wait = start_wait();
  wait->limit(on_.after(request_.max_wait), on_.timeout);
  step_ = std::move(wait);
}

limited_wait_ptr lease_holder::start_wait() {
  const auto done = [this](const auto&... result) { on_turn(result...); };
  if (request_.what == hold_request::kind::item)
    return wait_for_item(on_.to, request_.name, lease_.id, done);
  if (request_.what == hold_request::kind::barrier)
    return wait_to_enter(on_.to, request_.name, request_.mode.holders, lease_.id, done);
  return wait_for_turn(on_.to, request_.name, release_.lease.value, request_.value, done,
                       request_.mode);
}

void lease_holder::extend(time_point valid_until) {
  if (request_.margin.count() > 0)
    margin_timer_ = on_.to.loop().start_timer(
      valid_until - margin(), [this] { on_lease_lost({.code = grpc_code::deadline_exceeded}); });
  handlers_.on_extended(valid_until);
}

void lease_holder::check_history(const wire::response_header& renewal) {
  const auto end_as_restored = [this] {
    end(kv::error{kv::error_code::lock_lost, "the cluster was restored or replaced"});
  };
  // A proxy may leave the header empty.
  if (cluster_.value != 0 && renewal.cluster != 0 && renewal.cluster != cluster_.value)
    return end_as_restored();
  const auto seen = std::exchange(revision_, std::max(revision_, renewal.revision));
  if (renewal.revision >= seen)
    return;
  // A restored etcd may keep its ID. A linearizable read tells it from a member that lags.
  revision_read_ =
    on_.to.call(wire::range_request{{request_.name + "/"}}, on_.options(),
                [=](const call_status& status, const wire::range_response& response) {
                  if (status.ok() && response.header.revision < seen)
                    end_as_restored();
                });
}

void lease_holder::on_turn(const call_status& status, const queue_entry& entry,
                           const kv::entry& item) {
  if (status.code == still_blocked)
    return give_up(kv::error{kv::error_code::timeout, status.message}, true);
  if (status.code == grpc_code::not_found)
    return give_up(kv::error{kv::error_code::lock_lost,
                             "the key or lease was deleted while waiting for " + request_.name});
  if (!status.ok())
    return give_up(read_error_of(status));
  const hold_result place{
    {{lease_.id, entry.key, entry.create_revision, cluster_}, request_.name, entry.held_since},
    item,
    release_};
  timeout_timer_.reset();
  revision_ = std::max(revision_, entry.held_since);
  // A participant deletes its own key while it leaves a barrier.
  if (request_.what != hold_request::kind::barrier)
    step_ =
      wait_for_deletion(on_.to, place.key, place.fencing_token, [this](const call_status& how) {
        end(how.ok() ? kv::error{kv::error_code::lock_lost, "the lock's key was deleted"}
                     : read_error_of(how));
      });
  handlers_.on_acquired(lease_, place);
}

void lease_holder::on_lease_lost(const call_status& status) {
  if (status.code != grpc_code::deadline_exceeded || lease_.id == lease_id{})
    return end(read_error_of(status));
  end(lease_not_renewed());
}

void lease_holder::give_up(const kv::error& reason, bool contended) {
  step_ = start(on_, release_,
                [this, reason, contended](const auto&) { end(kv::error{reason}, contended); });
  renewals_.reset();
}

void lease_holder::end(const kv::error& reason, bool contended) {
  std::exchange(handlers_.on_end, nullptr)(reason, contended);
}

} // namespace troupe::clients
