#include "apps/troupectl/etcdctl/holding.hpp"

#include "actors/client/recipes/lease_keeper.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/connection/key_request.hpp"

namespace troupe::ctl {

namespace {

client& client_behind_signals(context& it) {
  keep_signals();
  return it.client();
}

} // namespace

holding::holding(context& it)
    : it_(it), client_(client_behind_signals(it)), interrupt_([this] { note(end::signal); }) {}

holding::~holding() {
  client_.on_loop([this](clients::connection&) {
    keeper_.reset();
    key_watch_.reset();
  });
}

void holding::note(end how) {
  std::lock_guard lock(mutex_);
  if (!end_)
    end_ = how;
  if (how == end::lost)
    lost_.request_stop();
  if (!holds_) {
    client_.cancel();
    waiter_.finish({.code = grpc_code::canceled});
  }
  changed_.notify_all();
}

void holding::acquire(const std::string& name, std::int64_t ttl_seconds, const std::string& value,
                      const clients::lock_mode& mode) {
  try {
    start_lease(ttl_seconds);
    wait_for_turn(name, value, mode);
    begin_to_hold();
    if (!it_.how.as_etcdctl())
      client_.on_loop([this](clients::connection& to) {
        key_watch_ = clients::wait_for_deletion(to, entry_.key, entry_.create_revision,
                                                [this](const auto& status) {
                                                  if (status.ok())
                                                    note(end::lost);
                                                });
      });
  } catch (const call_failed&) {
    give_back();
    std::lock_guard lock(mutex_);
    if (end_ == end::lost)
      throw command_failed(exit_error, "mutex: session is expired", connection_problem_);
    if (end_ == end::signal)
      throw lease_ ? command_failed(exit_error, "context canceled")
                   : command_failed(exit_interrupted, "interrupted");
    throw;
  }
}

void holding::start_lease(std::int64_t ttl_seconds) {
  pb::LeaseGrantRequest request;
  request.set_ttl(ttl_seconds);
  const auto sent = client_.options().loop->get()->now();
  const auto granted = client_.call(request);
  lease_ = granted.id();
  client_.on_loop([&](clients::connection& to) {
    keeper_ = clients::keep_alive(to, *lease_, sent + std::chrono::seconds{granted.ttl()},
                                  {.on_lost = [this](const clients::call_status& status) {
                                    if (!lost_.stop_requested())
                                      connection_problem_ = status.connection_problem;
                                    note(end::lost);
                                  }});
  });
}

void holding::wait_for_turn(const std::string& name, const std::string& value,
                            const clients::lock_mode& mode) {
  const auto result = waiter_.run(client_, [&](clients::connection& to) {
    return clients::wait_for_turn(
      to, name, *lease_, value,
      [this](const auto& status, const auto& entry) {
        entry_ = entry;
        waiter_.finish(status);
      },
      mode);
  });
  if (result.code == grpc_code::not_found)
    note(end::lost);
  if (!result.ok())
    throw call_failed(result);
}

void holding::begin_to_hold() {
  std::lock_guard lock(mutex_);
  if (end_)
    throw call_failed(status_canceled, "CANCELLED");
  holds_ = true;
}

/// The key goes with its lease, also one of which the answer never came.
void holding::give_back() {
  if (!lease_)
    return; // a lease that a canceled call got expires without a key
  pb::LeaseRevokeRequest request;
  request.set_id(*lease_);
  try {
    it_.client_of(it_.connection().endpoints)->call(request, std::chrono::seconds{1});
  } catch (const call_failed&) {
    // Gone already, or it expires.
  }
}

holding::end holding::wait_for_end() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return end_.has_value(); });
  return *end_;
}

pb::RangeResponse holding::read_key() {
  return client_.call(key_request(entry_.key));
}

bool holding::release() {
  return client_.call(clients::generated<pb::TxnRequest>(clients::leave_queue(entry_))).succeeded();
}

} // namespace troupe::ctl
