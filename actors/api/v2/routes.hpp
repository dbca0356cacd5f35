#pragma once

#include "messages/http.hpp"
#include "messages/ids.hpp"
#include "messages/rpc_method.hpp"

#include <cstdint>
#include <string>
#include <variant>

namespace troupe::v2_http {

/// The kinds of requests under /v2/.
enum class route : std::uint8_t {
  get,
  write,
  wait,
  add_member,
  update_member,
  remove_member,
  // The call of these only checks the caller. The handler has the data.
  members,
  leader,
  machines,
  self_stats,
  leader_stats,
  store_stats,
};

struct wait_options {
  std::string path;
  bool recursive = false;
  bool stream = false;
  /// `waitIndex`.
  std::uint64_t first_index = 0;
};

/// The call to the service that an HTTP request stands for.
struct routed_call {
  route kind = route::get;
  rpc_method method = rpc_method::v2_read;
  blob body;
  /// Of a write: `noValueOnSuccess`.
  bool omits_nodes = false;
  wait_options wait;
  /// The member that is updated or removed.
  member_id member;
};

/// Parses a request under /v2/. Returns its call, or the response to a request that needs none: a
/// redirect or an error, without `http_response::call`. Pure.
/// @param unix_ns the present time, from which a TTL counts.
std::variant<routed_call, http_response> route_request(const http_request& request,
                                                       std::int64_t unix_ns);

/// Returns the body of the call that searches the event history for `wait`.
blob history_request(const wait_options& wait);

} // namespace troupe::v2_http
