#pragma once

#include "actors/client/wire/codec.hpp"
#include "messages/rpc_method.hpp"

#include <troupe/coordination.hpp>
#include <variant>

namespace troupe::clients {

/// Maps the request type of a unary call to its method and its response type.
template <class Request>
struct call_of {
  using response = Request::response;
  static constexpr rpc_method method = Request::method;
};

} // namespace troupe::clients

/// The messages of messages/proto/rpc.proto that the recipes use. A public type with the same
/// content serves as the message itself.
namespace troupe::clients::wire {

template <>
struct schema<kv::entry> {
  static auto fields(auto& x) {
    return message(x.key, x.create_revision, x.mod_revision, x.version, x.value, x.lease);
  }
};

template <>
struct schema<kv::event> {
  static auto fields(auto& x) {
    return message(x.deleted, x.current, x.previous);
  }
};

template <>
struct schema<kv::member> {
  static auto fields(auto& x) {
    return message(x.id, x.name, x.peer_urls, x.client_urls, x.learner);
  }
};

template <>
struct schema<kv::put> {
  static auto fields(const kv::put& x) {
    return message(x.key, x.value, x.lease, x.with_previous);
  }
};

template <>
struct schema<kv::erase> {
  static auto fields(const kv::erase& x) {
    return message(x.keys.key, x.keys.range_end, x.with_previous);
  }
};

struct response_header {
  std::uint64_t cluster = 0;
  std::uint64_t member = 0;
  std::int64_t revision = 0;
  std::uint64_t term = 0;

  auto fields(this auto& x) {
    return message(x.cluster, x.member, x.revision, x.term);
  }
};

struct range_response {
  response_header header;
  std::vector<kv::entry> entries;
  bool more = false;
  std::int64_t count = 0;

  auto fields(this auto& x) {
    return message(x.header, x.entries, x.more, x.count);
  }
};

enum class order : std::uint8_t { none, ascending, descending };

struct range_request {
  using response = range_response;
  static constexpr auto method = rpc_method::kv_range;

  kv::range range = {};
  order by_creation = order::none;
  std::int64_t max_create_revision = 0;

  auto fields() const {
    constexpr int sort_target_create = 2;
    return message(range.keys.key, range.keys.range_end, range.limit, range.revision, by_creation,
                   by_creation == order::none ? 0 : sort_target_create, range.serializable,
                   range.keys_only, range.count_only, from{13}, max_create_revision);
  }
};

struct put_response {
  response_header header;
  std::optional<kv::entry> previous;

  auto fields(this auto& x) {
    return message(x.header, x.previous);
  }
};

struct erase_response {
  response_header header;
  std::int64_t deleted = 0;
  std::vector<kv::entry> previous;

  auto fields(this auto& x) {
    return message(x.header, x.deleted, x.previous);
  }
};

/// Only the field for the request's kind is set.
struct operation_response {
  range_response range;
  put_response put;
  erase_response erase;

  auto fields(this auto& x) {
    return message(x.range, x.put, x.erase);
  }
};

struct txn_response {
  response_header header;
  bool succeeded = false;
  std::vector<operation_response> responses;

  auto fields(this auto& x) {
    return message(x.header, x.succeeded, x.responses);
  }
};

struct txn_request {
  using response = txn_response;
  static constexpr auto method = rpc_method::kv_txn;
  /// In the order of their field numbers.
  using operation = std::variant<range_request, kv::put, kv::erase>;

  std::vector<kv::condition> conditions = {};
  std::vector<operation> on_success = {};
  std::vector<operation> on_failure = {};
};

std::string encode(const txn_request& request);

struct watch_request {
  static constexpr int no_puts = 0;
  static constexpr int no_deletions = 1;

  kv::key_range keys = {};
  std::int64_t start_revision = 0;
  bool progress_notify = false;
  std::vector<int> filters = {};
  bool with_previous = false;
  std::int64_t watch_id = 0;
  bool fragment = false;

  auto fields() const {
    return message(keys.key, keys.range_end, start_revision, progress_notify, filters,
                   with_previous, watch_id, fragment);
  }
};

struct watch_response {
  response_header header = {};
  std::int64_t watch_id = 0;
  bool created = false;
  bool canceled = false;
  std::int64_t compact_revision = 0;
  std::string cancel_reason = {};
  bool fragment = false;
  std::vector<kv::event> events = {};

  auto fields(this auto& x) {
    return message(x.header, x.watch_id, x.created, x.canceled, x.compact_revision, x.cancel_reason,
                   x.fragment, from{11}, x.events);
  }
};

/// Of a grant or a renewal.
struct lease_response {
  response_header header;
  kv::granted lease;

  auto fields(this auto& x) {
    return message(x.header, x.lease.id, x.lease.ttl);
  }
};

struct grant_request {
  using response = lease_response;
  static constexpr auto method = rpc_method::lease_grant;

  std::chrono::seconds ttl;

  auto fields() const {
    return message(ttl);
  }
};

struct status_response {
  response_header header;
  std::string version;
  std::uint64_t leader = 0;
  std::uint64_t term = 0;

  auto fields(this auto& x) {
    return message(x.header, x.version, from{4}, x.leader, from{6}, x.term);
  }
};

struct status_request {
  using response = status_response;
  static constexpr auto method = rpc_method::maintenance_status;

  static auto fields() {
    return message();
  }
};

/// Returns the request for a public type.
range_request request_of(const kv::get& request);
txn_request request_of(const kv::txn& request);

/// These take the strings of `response`.
kv::get_result result_of(const kv::get& request, range_response& response);
kv::range_result result_of(const kv::range& request, range_response& response);
kv::txn_result result_of(const kv::txn& request, txn_response& response);

} // namespace troupe::clients::wire
