#pragma once

#include "actors/client/api/client_runtime.hpp"

#include <future>
#include <memory>
#include <utility>

namespace troupe::clients {

/// Passes a completion to `begin` and waits until it is called.
/// @throws kv::error
template <class Result, class Begin>
Result wait_for_result(Begin begin) {
  // The promise is shared because the loop may still use it when the waiting thread has returned.
  auto promise = std::make_shared<std::promise<result_or_error<Result>>>();
  auto future = promise->get_future();
  begin([promise](result_or_error<Result>&& outcome) { promise->set_value(std::move(outcome)); });
  auto outcome = future.get();
  if (auto* failure = std::get_if<kv::error>(&outcome))
    throw std::move(*failure);
  return std::get<Result>(std::move(outcome));
}

/// @throws kv::error
template <class Request>
typename Request::result call_and_wait(client_runtime& runtime, Request request) {
  using result = typename Request::result;
  return wait_for_result<result>([&](completion<result> done) {
    runtime.call(runtime.new_id(), std::move(request), std::move(done));
  });
}

} // namespace troupe::clients
