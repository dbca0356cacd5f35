#pragma once

#include "actors/client/transport/channel.hpp"

#include <grpcpp/completion_queue.h>
#include <grpcpp/generic/generic_stub.h>
#include <thread>

/// Asynchronous gRPC calls whose callbacks run on an event loop.
namespace troupe::clients {

/// The thread that polls gRPC's sockets and passes completions to the loops. All channels of a
/// process share one.
class grpc_poller {
public:
  /// Returns the poller, and starts one if none is in use. Thread-safe.
  static std::shared_ptr<grpc_poller> shared();

  grpc_poller();
  /// All operations must have been destroyed. Waits until gRPC has completed their cancellation.
  ~grpc_poller();

  grpc::CompletionQueue& queue() {
    return queue_;
  }

private:
  grpc::CompletionQueue queue_;
  std::thread thread_;
};

/// What a call uses of its channel. All of it must outlive the operation.
struct grpc_route {
  event_loop& loop;
  grpc::GenericStub& stub;
  grpc::CompletionQueue& queue;
  std::size_t max_request_bytes;
};

/// See `channel::call`.
operation_ptr start_grpc_call(const grpc_route& route, const call_headers& headers,
                              const blob& request, response_handler done);

/// See `channel::open`.
stream_ptr open_grpc_stream(const grpc_route& route, const call_headers& headers,
                            stream_handlers handlers);

} // namespace troupe::clients
