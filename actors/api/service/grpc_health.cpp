#include "actors/api/service/grpc_health.hpp"

#include "messages/proto/health.pb.h"

#include <utility>

namespace troupe::service {

namespace {

using grpc::health::v1::HealthCheckResponse;

rpc_answer health_message(call_id call, HealthCheckResponse::ServingStatus status) {
  HealthCheckResponse response;
  response.set_status(status);
  return {.call = call,
          .has_message = true,
          .wants_writable = false,
          .message = blob{response.SerializeAsString()}};
}

} // namespace

void grpc_health::on(const call_event& event, std::vector<rpc_answer>& out) {
  if (event.kind == call_event::what::cancel)
    watchers_.erase(event.call);
  if (event.kind != call_event::what::request)
    return;
  const bool watches = event.method == rpc_method::health_watch;
  grpc::health::v1::HealthCheckRequest request;
  if (!request.ParseFromArray(event.body.view().data(), static_cast<int>(event.body.size()))) {
    out.push_back(refuse_with(event.call, errc::malformed_message));
  } else if (!request.service().empty()) {
    out.push_back(watches ? health_message(event.call, HealthCheckResponse::SERVICE_UNKNOWN)
                          : refuse_with(event.call, errc::unknown_service));
  } else {
    out.emplace_back(current_status(event.call)).ends = !watches;
    if (watches)
      watchers_.insert(event.call);
  }
}

void grpc_health::set_serving(bool serving, std::vector<rpc_answer>& out) {
  if (std::exchange(serving_, serving) != serving)
    for (const auto& call : watchers_)
      out.push_back(current_status(call));
}

rpc_answer grpc_health::current_status(call_id call) const {
  return health_message(call,
                        serving_ ? HealthCheckResponse::SERVING : HealthCheckResponse::NOT_SERVING);
}

} // namespace troupe::service
