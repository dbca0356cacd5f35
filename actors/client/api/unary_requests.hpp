#pragma once

#include "actors/client/api/call_context.hpp"
#include "actors/client/api/errors.hpp"

#include <ranges>
#include <troupe/admin.hpp>
#include <troupe/coordination.hpp>

/// The requests that are one RPC, with one `rpc_of` each.
namespace troupe::clients {

template <>
struct wire::schema<kv::permission> {
  static auto fields(auto& x) {
    return message(x.allows, x.keys.key, x.keys.range_end);
  }
};

template <>
struct wire::schema<kv::alarm> {
  static auto fields(auto& x) {
    return message(x.member, x.type);
  }
};

/// A serialized request, and how to read its response.
template <class Result>
struct unary_rpc {
  using result = Result;

  rpc_method method;
  blob request;
  result_or_error<Result> (*read)(std::string_view response);
  std::optional<std::size_t> endpoint = {};
};

template <class Result>
operation_ptr start(const call_context& on, const unary_rpc<Result>& rpc, completion<Result> done) {
  return on.to.call(
    rpc.method, rpc.request, {.deadline = on.after(on.timeout), .endpoint = rpc.endpoint},
    [read = rpc.read, done = std::move(done)](const call_status& status, const blob& response) {
      done(status.ok() ? read(response.view()) : error_of(status));
    });
}

namespace unary {

using enum rpc_method;
using wire::message;
using header = wire::response_header;
using names = std::vector<std::string>;

template <class Result, class Convert, class Returned, class... Fields>
result_or_error<Result> read(std::string_view response, Returned (Convert::*)(Fields...) const) {
  std::tuple<std::decay_t<Fields>...> fields;
  if (!wire::decode(response, fields))
    return error_of(connection::malformed_response());
  return std::apply(Convert{}, std::move(fields));
}

/// The parameters of `Convert` are the fields of the response, from number 1 on.
template <class Result, class Convert>
unary_rpc<Result> make(rpc_method method, const auto& request, Convert /*convert*/) {
  return {method, connection::serialize(request),
          [](std::string_view response) { return read<Result>(response, &Convert::operator()); }};
}

/// For a response that has no result, or has it after its header.
template <class Result = kv::done>
unary_rpc<Result> make(rpc_method method, const auto& request) {
  if constexpr (std::is_same_v<Result, kv::done>)
    return make<Result>(method, request, [] { return kv::done{}; });
  else
    return make<Result>(method, request, [](header, Result result) { return result; });
}

inline auto rpc_of(const kv::put& x) {
  return make<kv::put_result>(kv_put, x, [](header at, std::optional<kv::entry> previous) {
    return kv::put_result{at.revision, std::move(previous)};
  });
}

inline auto rpc_of(const kv::get& x) {
  return make<kv::get_result>(kv_range, wire::request_of(x),
                              [](header at, std::optional<kv::entry> found) {
                                return kv::get_result{at.revision, std::move(found)};
                              });
}

inline auto rpc_of(const kv::erase& x) {
  return make<kv::erase_result>(
    kv_delete_range, x, [](header at, std::int64_t deleted, std::vector<kv::entry> previous) {
      return kv::erase_result{at.revision, deleted, std::move(previous)};
    });
}

inline auto rpc_of(const kv::create_lease& x) {
  return make<kv::granted>(
    lease_grant, wire::grant_request{x.ttl},
    [](header, lease_id id, std::chrono::seconds ttl) { return kv::granted{id, ttl}; });
}

inline auto rpc_of(const kv::get_lease& x) {
  using std::chrono::seconds;
  return make<kv::lease_status>(lease_time_to_live, message(x.lease, x.with_keys),
                                [](header, lease_id, seconds left, seconds ttl,
                                   names keys) -> result_or_error<kv::lease_status> {
                                  if (left.count() < 0)
                                    return kv::error{
                                      kv::error_code::lease_not_found,
                                      std::string{status_of(errc::lease_not_found).text}};
                                  return kv::lease_status{left, ttl, std::move(keys)};
                                });
}

inline auto rpc_of(const kv::list_leases& /*x*/) {
  return make<std::vector<lease_id>>(lease_leases, message(),
                                     [](header, const std::vector<std::tuple<lease_id>>& all) {
                                       return std::ranges::to<std::vector>(all | std::views::keys);
                                     });
}

inline auto rpc_of(const kv::get_status& x) {
  auto rpc = make<kv::endpoint_status>(
    maintenance_status, message(),
    [](header at, std::string version, std::int64_t bytes, member_id leader, std::uint64_t,
       std::uint64_t, std::uint64_t, names errors) {
      return kv::endpoint_status{{at.member}, leader, std::move(version),
                                 at.revision, bytes,  std::move(errors)};
    });
  rpc.endpoint = x.endpoint;
  return rpc;
}

inline auto rpc_of(const kv::defragment& x) {
  auto rpc = make(maintenance_defragment, message());
  rpc.endpoint = x.endpoint;
  return rpc;
}

inline constexpr int deactivate_alarm = 2;

inline auto rpc_of(const kv::compact& x) {
  return make(kv_compact, message(x.revision));
}
inline auto rpc_of(const kv::add_member& x) {
  return make<kv::member>(cluster_member_add, message(x.peer_urls, x.learner));
}
inline auto rpc_of(const kv::remove_member& x) {
  return make(cluster_member_remove, message(x.id));
}
inline auto rpc_of(const kv::promote_member& x) {
  return make(cluster_member_promote, message(x.id));
}
inline auto rpc_of(const kv::update_member& x) {
  return make(cluster_member_update, message(x.id, x.peer_urls));
}
inline auto rpc_of(const kv::list_alarms& /*x*/) {
  return make<std::vector<kv::alarm>>(maintenance_alarm, message());
}
inline auto rpc_of(const kv::clear_alarm& x) {
  return make(maintenance_alarm, message(deactivate_alarm, x.which.member, x.which.type));
}
inline auto rpc_of(const kv::add_user& x) {
  return make(auth_user_add, message(x.name, x.password, message(!x.password)));
}
inline auto rpc_of(const kv::remove_user& x) {
  return make(auth_user_delete, message(x.name));
}
inline auto rpc_of(const kv::change_password& x) {
  return make(auth_user_change_password, message(x.user, x.password));
}
inline auto rpc_of(const kv::list_users& /*x*/) {
  return make<names>(auth_user_list, message());
}
inline auto rpc_of(const kv::get_user& x) {
  return make<names>(auth_user_get, message(x.name));
}
inline auto rpc_of(const kv::grant_role& x) {
  return make(auth_user_grant_role, message(x.user, x.role));
}
inline auto rpc_of(const kv::revoke_role& x) {
  return make(auth_user_revoke_role, message(x.user, x.role));
}
inline auto rpc_of(const kv::add_role& x) {
  return make(auth_role_add, message(x.name));
}
inline auto rpc_of(const kv::remove_role& x) {
  return make(auth_role_delete, message(x.name));
}
inline auto rpc_of(const kv::list_roles& /*x*/) {
  return make<names>(auth_role_list, message());
}
inline auto rpc_of(const kv::get_role& x) {
  return make<std::vector<kv::permission>>(auth_role_get, message(x.name));
}
inline auto rpc_of(const kv::grant_permission& x) {
  return make(auth_role_grant_permission, message(x.role, kv::permission{x.keys, x.allows}));
}
inline auto rpc_of(const kv::revoke_permission& x) {
  return make(auth_role_revoke_permission, message(x.role, x.keys.key, x.keys.range_end));
}
inline auto rpc_of(const kv::enable_auth& /*x*/) {
  return make(auth_auth_enable, message());
}
inline auto rpc_of(const kv::disable_auth& /*x*/) {
  return make(auth_auth_disable, message());
}
inline auto rpc_of(const kv::is_auth_enabled& /*x*/) {
  return make<bool>(auth_auth_status, message());
}

} // namespace unary

} // namespace troupe::clients
