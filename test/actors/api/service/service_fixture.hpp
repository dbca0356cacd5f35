#pragma once

#include "actors/api/service/service_core.hpp"
#include "messages/proto/rpc.pb.h"
#include "storage/auth/auth_commands.hpp"

#include <cstdint>
#include <gtest/gtest.h>
#include <memory>
#include <string>
#include <utility>

namespace troupe::service {

inline constexpr time_point start{};

/// Returns the command of the first proposal, which names its caller.
inline command proposed_command(const service_output& out) {
  auto result = decode_command(out.to_propose.at(0).payload).value();
  caller sender;
  auth::unwrap_with_caller(result, sender);
  return result;
}

/// A service whose member leads and has applied everything up to index 5.
struct service_fixture : testing::Test {
  service_fixture() {
    hear({.role = raft_role::leader, .term = {2}, .leader = {7}});
  }

  service_output hear(const raft_status& status) {
    service_output out;
    core.on(status, start, out);
    return out;
  }

  service_output call(rpc_method method, const google::protobuf::MessageLite& request,
                      call_metadata metadata = {}) {
    return call(method, request.SerializeAsString(), metadata);
  }

  service_output call(rpc_method method, std::string body, call_metadata metadata = {}) {
    service_output out;
    core.on({{{.call = {.stream = ++stream},
               .method = method,
               .body = blob{std::move(body)},
               .metadata = std::make_shared<call_metadata>(metadata)}}},
            start, out);
    return out;
  }

  /// Answers the read index request of an earlier step.
  service_output confirm(const service_output& earlier) {
    service_output out;
    core.on(read_index_reply{earlier.to_confirm.value().round, errc::none, {5}}, start, out);
    return out;
  }

  service_output set_health(const member_health& health) {
    service_output out;
    core.on(health, out);
    return out;
  }

  service_core core{{}, {{{2}, {5}}, {{2}, {5}}}};
  std::int32_t stream = 0;
};

inline etcdserverpb::PutRequest put(std::string key, std::string value = "v") {
  etcdserverpb::PutRequest request;
  request.set_key(std::move(key));
  request.set_value(std::move(value));
  return request;
}

inline etcdserverpb::RangeRequest range(std::string key) {
  etcdserverpb::RangeRequest request;
  request.set_key(std::move(key));
  return request;
}

} // namespace troupe::service
