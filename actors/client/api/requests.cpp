#include "actors/client/api/requests.hpp"

#include "actors/client/api/errors.hpp"
#include "actors/client/recipes/cluster_observer.hpp"
#include "actors/client/recipes/lease_keeper.hpp"
#include "actors/client/recipes/wait_queue.hpp"

#include <memory>
#include <utility>

namespace troupe::clients {

namespace {

/// Sends `request`, and completes with `convert(response)` or the call's error.
template <class Request, class Result, class Convert>
operation_ptr send_request(const call_context& on, const Request& request, completion<Result> done,
                           Convert convert) {
  return on.to.call(request, on.options(),
                    [done = std::move(done),
                     convert = std::move(convert)](const call_status& status, auto&& response) {
                      if (status.ok())
                        done(convert(response));
                      else
                        done(error_of(status));
                    });
}

/// Commits `txn` if `held` is still held. Fails with `lock_lost` if any condition is false.
operation_ptr commit_guarded(const call_context& on, const kv::acquired& held, kv::txn txn,
                             const char* failure, completion<kv::done> done) {
  // Without `exists`, a token of 0 would match a missing key.
  txn.when(kv::exists(held.key), held.guard());
  return send_request(on, wire::request_of(txn), std::move(done),
                      [failure](const wire::txn_response& response) -> result_or_error<kv::done> {
                        if (response.succeeded)
                          return kv::done{};
                        return kv::error{kv::error_code::lock_lost, failure};
                      });
}

class barrier_wait : public operation {
public:
  barrier_wait(const call_context& on, const kv::wait_barrier& request, completion<bool> done) {
    deletion_ = wait_for_deletion(on.to, request.key, 0, [done](const call_status& status) {
      if (status.ok())
        done(true);
      else
        done(read_error_of(status));
    });
    // A last read decides, so that even a wait of zero finds an open barrier.
    timer_ = on.start_timer(request.max_wait, [this, on, key = request.key, done] {
      last_read_ =
        send_request(on, wire::request_of(kv::get{key}), done,
                     [](const wire::range_response& read) { return read.entries.empty(); });
    });
  }

private:
  operation_ptr deletion_;
  operation_ptr timer_;
  operation_ptr last_read_;
};

class lease_release : public operation {
public:
  lease_release(const call_context& on, const kv::release& request, completion<kv::done> done) {
    const auto erase = [this, on, key = request.key, done] {
      step_ = on.to.call_as<std::tuple<>>(rpc_method::kv_delete_range, kv::erase{key}, on.options(),
                                          [done](const call_status& status, auto) {
                                            done(status.ok() ? result_or_error<kv::done>{}
                                                             : error_of(status));
                                          });
    };
    if (request.lease == lease_id{} && !request.key.empty()) {
      erase();
      return;
    }
    step_ = on.to.call_as<std::tuple<>>(
      rpc_method::lease_revoke, wire::message(request.lease), on.options(),
      [erase, has_key = !request.key.empty(), done](const call_status& status, auto) {
        if (!status.ok() && status.code != grpc_code::not_found)
          done(error_of(status));
        else if (has_key)
          erase();
        else
          done(kv::done{});
      });
  }

private:
  operation_ptr step_;
};

} // namespace

operation_ptr start(const call_context& on, const kv::range& request,
                    completion<kv::range_result> done) {
  return send_request(on, wire::range_request{request}, std::move(done),
                      [request](auto& response) { return wire::result_of(request, response); });
}

operation_ptr start(const call_context& on, const kv::txn& request,
                    completion<kv::txn_result> done) {
  return send_request(on, wire::request_of(request), std::move(done),
                      [request](auto& response) { return wire::result_of(request, response); });
}

operation_ptr start(const call_context& on, const kv::renew_lease& request,
                    completion<kv::granted> done) {
  // The caller destroys the keeper after its first renewal.
  return keep_alive(
    on.to, request.lease.value, on.after(on.timeout),
    {.on_renewed = [done](const auto& response, time_point) { done(response.lease); },
     .on_lost = [done](const call_status& status) { done(read_error_of(status)); }});
}

operation_ptr start(const call_context& on, const kv::release& request, completion<kv::done> done) {
  return std::make_unique<lease_release>(on, request, std::move(done));
}

operation_ptr start(const call_context& on, const kv::proclaim& request,
                    completion<kv::done> done) {
  const auto& held = request.leadership;
  return commit_guarded(on, held, kv::txn{}.then(kv::put{held.key, request.value, held.lease}),
                        "the lock is not held", std::move(done));
}

operation_ptr start(const call_context& on, const kv::acknowledge& request,
                    completion<kv::done> done) {
  const auto& item = request.held.item;
  return commit_guarded(on, request.held,
                        kv::txn{.on_success = request.writes}
                          .when(kv::mod_revision(item.key) == item.mod_revision)
                          .then(kv::erase{item.key}),
                        "the claim is lost, or its item was changed or removed", std::move(done));
}

operation_ptr start(const call_context& on, const kv::get_election& request,
                    completion<kv::election_status> done) {
  return send_request(
    on, first_in_queue(request.name), std::move(done), [](wire::range_response& first) {
      return kv::election_status{.leader = wire::result_of(kv::get{}, first).found};
    });
}

operation_ptr start(const call_context& on, const kv::hold_barrier& request,
                    completion<bool> done) {
  const auto txn =
    kv::txn{}.when(kv::missing(request.key)).then(kv::put{request.key, {}, request.lease});
  return send_request(on, wire::request_of(txn), std::move(done),
                      [](const wire::txn_response& response) { return response.succeeded; });
}

operation_ptr start(const call_context& on, const kv::wait_barrier& request,
                    completion<bool> done) {
  return std::make_unique<barrier_wait>(on, request, std::move(done));
}

operation_ptr start(const call_context& on, const kv::get_cluster&,
                    completion<kv::cluster_status> done) {
  return read_cluster(
    on.to, on.after(on.timeout),
    [done = std::move(done)](const call_status& status, const kv::cluster_status& view) {
      if (status.ok())
        done(view);
      else
        done(read_error_of(status));
    });
}

operation_ptr start(const call_context& on, const kv::move_leader& request,
                    completion<kv::done> done) {
  return move_leader(on.to, request.target.value, on.after(on.timeout),
                     [done = std::move(done)](const call_status& status) {
                       if (status.ok())
                         done(kv::done{});
                       else
                         done(error_of(status));
                     });
}

operation_ptr start(const call_context& on, const read_page& request,
                    completion<read_page::result> done) {
  return on.to.call(
    request.request, on.options(),
    [done = std::move(done)](const call_status& status, wire::range_response&& page) {
      done(read_page::result{status, std::move(page)});
    });
}

} // namespace troupe::clients
