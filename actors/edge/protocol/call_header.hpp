#pragma once

#include "actors/edge/protocol/client_failover.hpp"
#include "actors/grpc/grpc_wire.hpp"
#include "messages/http.hpp"
#include "messages/rpc.hpp"

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// Whether events of this kind carry `call_event::metadata`.
constexpr bool has_metadata(call_event::what kind) {
  return kind == call_event::what::request || kind == call_event::what::open
         || kind == call_event::what::message;
}

/// What the header of one HTTP/2 request says about the call. Kept by a connection for one stream
/// after another, so that its strings need not be allocated for every call.
class call_header {
public:
  /// A refusal, and the HTTP status that goes with it.
  struct refused {
    std::string_view http_status = "200";
    grpc_refusal status;
  };

  /// Takes one field. `shape` is what `:path` names: the caller knows the last path and its method.
  void add(std::string_view name, std::string_view value);

  void set_path(std::string_view path, const rpc_shape* shape);

  /// As in etcd, a request is for gRPC if its content type contains "application/grpc".
  bool is_grpc() const {
    return is_grpc_;
  }

  /// All fields of a request that is not for gRPC, in the order sent.
  std::vector<http_header> http_fields() const;

  /// Why this is no call; the first reason in grpc-go's order of checks.
  std::optional<refused> refusal() const;

  /// Null if the path names no method.
  const rpc_shape* shape() const {
    return shape_;
  }

  /// Time the client gives us; `nanoseconds::max()` = any.
  std::chrono::nanoseconds timeout() const {
    return timeout_;
  }

  /// Whether messages may come compressed, by gzip.
  bool gzip() const {
    return encoding_ == "gzip";
  }

  client_failover failover() const {
    return failover_of(user_agent_, authority_);
  }

  /// Returns the call's metadata. `last` is that of the connection's previous call, and is reused
  /// if it is equal. `common_name` comes from the client's certificate; no header field can set it.
  std::shared_ptr<const call_metadata> metadata(std::shared_ptr<const call_metadata> last,
                                                const std::string& remote,
                                                std::string_view common_name,
                                                bool has_returned = false) const;

  /// Forgets what `refusal` and `metadata` read, but for the memory of short strings: an open call
  /// needs no more than `shape` and `timeout`.
  void forget_fields();

  /// Forgets everything but the memory of short strings.
  void reset();

private:
  void keep(std::string_view name, std::string_view value);
  void add_timeout(std::string_view value);
  void add_binary(std::string_view name, std::string_view value);

  const rpc_shape* shape_ = nullptr;
  std::chrono::nanoseconds timeout_ = std::chrono::nanoseconds::max();
  bool require_leader_ = false;
  bool is_grpc_ = false;
  bool grpc_content_ = false;
  /// The call comes from a grpc-gateway proxy, whose certificate does not identify the user.
  bool proxied_ = false;
  /// Names and values, each ended by a zero byte. Collected only until `is_grpc_` is set.
  std::string fields_;
  /// Kept only where it names no method.
  std::string path_;
  /// Empty for identity.
  std::string encoding_;
  std::string token_;
  std::string authorization_;
  std::string client_api_version_;
  std::string relay_path_;
  std::string user_agent_;
  std::string authority_;
  std::string bad_content_type_;
  std::string bad_field_;
  std::string bad_method_;
};

} // namespace troupe
