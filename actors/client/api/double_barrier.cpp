#include "actors/client/api/double_barrier.hpp"

#include "actors/client/api/errors.hpp"
#include "actors/client/recipes/read_then_watch.hpp"

namespace troupe::clients {

namespace {

constexpr const char* waiters_suffix = "/waiters";
constexpr const char* ready_suffix = "/ready";

class barrier_entry final : public read_then_watch {
public:
  barrier_entry(connection& to, const std::string& name, int count, lease_id lease,
                turn_handler done)
      : read_then_watch{to}, waiters_{first_in_queue(name + waiters_suffix)},
        ready_{name + ready_suffix}, entry_{.key = queue_key(name + waiters_suffix, lease.value)},
        done_{std::move(done)} {
    waiters_.range.limit = count;
    commit_and_read(kv::txn{}.when(kv::missing(entry_.key)).then(kv::put{entry_.key, {}, lease}));
  }

private:
  void read() override {
    commit_and_read({});
  }

  /// Appends three reads to both branches: the own key, the ready key, and the oldest waiters.
  void commit_and_read(const kv::txn& txn) {
    auto request = wire::request_of(txn);
    for (auto* branch : {&request.on_success, &request.on_failure})
      branch->insert(branch->end(),
                     {wire::range_request{{entry_.key}}, wire::range_request{{ready_}}, waiters_});
    call(std::move(request), [this](const wire::txn_response& response) { wait(response); });
  }

  void wait(const wire::txn_response& response) {
    const auto reads = std::ssize(response.responses) - 3;
    const auto* own = pair_at(response, reads);
    const auto* ready = pair_at(response, reads + 1);
    const auto& waiters = range_at(response, reads + 2).entries;
    if (!own || waiters.empty())
      return finish({.code = grpc_code::not_found});
    const auto arrived = entry_.create_revision = own->create_revision;
    // A ready key that is older than all waiters is left over from participants that crashed.
    const auto opened = ready ? ready->mod_revision : 0;
    const bool is_late = waiters[0].create_revision < opened && opened < arrived;
    if (is_late || waiters.back().create_revision < arrived)
      return finish({.code = grpc_code::resource_exhausted,
                     .message = "the barrier is full until all its participants have left",
                     .not_executed = true});
    if (opened > arrived)
      return enter(opened);
    if (std::ssize(waiters) == waiters_.range.limit)
      return commit_and_read(kv::txn{}
                               .when(kv::exists(entry_.key), kv::mod_revision(ready_) == opened)
                               .then(kv::put{ready_}));
    if (finish_if_overdue("the barrier has too few participants"))
      return;
    read_after(deletions_of(entry_.key), response.header.revision);
    watch(puts_of(ready_), response.header.revision,
          [this](const kv::event& put, const auto&) { enter(put.current.mod_revision); });
  }

  void enter(std::int64_t opened) {
    entry_.held_since = opened;
    finish({});
  }

  void report_end(const call_status& status) override {
    std::exchange(done_, {})(status, std::exchange(entry_, {}));
  }

  wire::range_request waiters_;
  std::string ready_;
  queue_entry entry_;
  turn_handler done_;
};

/// The oldest participant deletes its key last, and the others wait for that. Go participants rely
/// on this order.
class barrier_exit final : public read_then_watch {
public:
  barrier_exit(connection& to, kv::entered held, completion<bool> done)
      : read_then_watch{to}, held_{std::move(held)}, done_{std::move(done)} {
    read();
  }

private:
  void read() override {
    wire::txn_request request;
    for (const auto order : {wire::order::ascending, wire::order::descending}) {
      auto range = by_creation(held_.name + waiters_suffix, order);
      // A faster participant may have arrived for the next round already.
      range.max_create_revision = held_.revision;
      request.on_success.emplace_back(std::move(range));
    }
    request.on_success.emplace_back(wire::range_request{{held_.key}});
    call(std::move(request), [this](const wire::txn_response& response) { wait(response); });
  }

  void wait(const wire::txn_response& response) {
    const auto* oldest = pair_at(response, 0);
    const auto* newest = pair_at(response, 1);
    if (!oldest || !newest)
      return finish({});
    const bool is_oldest = oldest->key == held_.key;
    const bool is_last = is_oldest && newest->key == held_.key;
    if (is_last || (!is_oldest && pair_at(response, 2))) {
      auto leave = kv::txn{}.when(kv::exists(held_.key)).then(kv::erase{held_.key});
      if (is_last)
        leave.then(kv::erase{held_.name + ready_suffix});
      call(wire::request_of(leave), [this](const auto&) { read(); });
    } else if (!finish_if_overdue("a participant has not left the barrier")) {
      read_after(deletions_of((is_oldest ? newest : oldest)->key), response.header.revision);
    }
  }

  void report_end(const call_status& status) override {
    const auto done = std::exchange(done_, {});
    if (status.ok() || status.code == still_blocked)
      done(status.ok());
    else
      done(error_of(status));
  }

  kv::entered held_;
  completion<bool> done_;
};

} // namespace

limited_wait_ptr wait_to_enter(connection& to, const std::string& name, int count, lease_id lease,
                               turn_handler done) {
  return std::make_unique<barrier_entry>(to, name, count, lease, std::move(done));
}

operation_ptr start(const call_context& on, const kv::leave_barrier& request,
                    completion<bool> done) {
  limited_wait_ptr wait = std::make_unique<barrier_exit>(on.to, request.held, std::move(done));
  wait->limit(on.after(request.max_wait), on.timeout);
  return wait;
}

} // namespace troupe::clients
