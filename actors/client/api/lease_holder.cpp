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
  if (request_.queue && request_.queue->empty()) {
    step_ = on_.start_timer({}, [this] {
      end(kv::error{kv::error_code::invalid_argument, "a lock or an election needs a name"});
    });
    return;
  }
  pb::LeaseGrantRequest grant;
  grant.set_ttl(request_.ttl.count());
  step_ = on_.to.call(grant, on_.options(),
                      [this, sent = on_.to.loop().now()](const call_status& status,
                                                         const pb::LeaseGrantResponse& response) {
                        if (status.ok())
                          on_granted(response, sent);
                        else
                          end(error_of(status));
                      });
}

void lease_holder::on_granted(const pb::LeaseGrantResponse& response, time_point sent) {
  lease_ = {.id = {response.id()}, .ttl = std::chrono::seconds{response.ttl()}};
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
  renewals_ = keep_alive(on_.to, lease_.id.value, valid_until,
                         {.on_renewed = [this](const auto&, time_point until) { extend(until); },
                          .on_lost = [this](const call_status& status) { on_lease_lost(status); }});
  if (!request_.queue)
    return handlers_.on_acquired(lease_, {});
  wait_limit_ = on_.start_timer(request_.max_wait, [this] { check_for_other_holder(); });
  step_ = wait_for_turn(
    on_.to, *request_.queue, lease_.id.value, request_.value,
    [this](const call_status& status, const queue_entry& entry) { on_turn(status, entry); });
}

void lease_holder::extend(time_point valid_until) {
  if (request_.margin.count() > 0)
    margin_timer_ =
      on_.to.loop().start_timer(valid_until - std::min(request_.margin, bounded(lease_.ttl) / 3),
                                [this] { on_lease_lost({.code = grpc_code::deadline_exceeded}); });
  handlers_.on_extended(valid_until);
}

void lease_holder::on_turn(const call_status& status, const queue_entry& entry) {
  if (status.code == grpc_code::not_found)
    return give_up(kv::error{kv::error_code::lock_lost,
                             "the lock's key or lease was deleted while waiting for the lock"});
  if (!status.ok())
    return give_up(error_of(status));
  const kv::acquired place{
    .lease = lease_.id, .key = entry.key, .fencing_token = entry.create_revision};
  wait_limit_.reset();
  step_ = wait_for_deletion(on_.to, place.key, place.fencing_token, [this](const call_status& how) {
    end(how.ok() ? kv::error{kv::error_code::lock_lost, "the lock's key was deleted"}
                 : read_error_of(how));
  });
  handlers_.on_acquired(lease_, place);
}

void lease_holder::on_lease_lost(const call_status& status) {
  if (status.code != grpc_code::deadline_exceeded)
    return end(read_error_of(status));
  end(kv::error{kv::error_code::unavailable,
                "the lease may have expired: no renewal succeeded within its TTL"});
}

/// The wait ends only when a read shows another holder, so even a wait of zero gets a free lock.
void lease_holder::check_for_other_holder() {
  wait_limit_ = on_.to.call(
    first_in_queue(*request_.queue), on_.options(),
    [this](const call_status& status, const pb::RangeResponse& first) {
      if (!status.ok())
        give_up(read_error_of(status));
      else if (!first.kvs().empty() && first.kvs(0).lease() != lease_.id.value)
        give_up(kv::error{kv::error_code::timeout, "the lock has another holder"}, true);
      else
        wait_limit_ =
          on_.start_timer(std::chrono::milliseconds{50}, [this] { check_for_other_holder(); });
    });
}

void lease_holder::give_up(const kv::error& reason, bool contended) {
  step_ = start(on_, kv::release{lease_.id},
                [this, reason, contended](const auto&) { end(kv::error{reason}, contended); });
  renewals_.reset();
  wait_limit_.reset();
}

void lease_holder::end(const kv::error& reason, bool contended) {
  std::exchange(handlers_.on_end, nullptr)(reason, contended);
}

} // namespace troupe::clients
