#include "actors/client/api/errors.hpp"
#include "actors/client/api/running_call.hpp"
#include "actors/client/recipes/range_pager.hpp"

#include <boost/preprocessor/seq/for_each.hpp>
#include <boost/preprocessor/variadic/to_seq.hpp>
#include <troupe/client.hpp>
#include <utility>

namespace troupe {

client::client(std::shared_ptr<clients::client_runtime> runtime) : runtime_{std::move(runtime)} {}

template <class Request>
kv::future<typename Request::result> client::start_call(Request request,
                                                        const kv::call_options& options) const {
  return clients::begin_request(clients::checked(runtime_), std::move(request), options);
}

#define TROUPE_INSTANTIATE(unused_step, unused_data, name)                                         \
  template kv::future<kv::name::result> client::start_call(kv::name, const kv::call_options&) const;
BOOST_PP_SEQ_FOR_EACH(
  TROUPE_INSTANTIATE, ,
  BOOST_PP_VARIADIC_TO_SEQ(put, get, range, erase, txn, compact, create_lease, renew_lease,
                           get_lease, list_leases, release, proclaim, get_election, hold_barrier,
                           wait_barrier, enqueue, get_cluster, add_member, remove_member,
                           promote_member, update_member, move_leader, add_user, remove_user,
                           change_password, list_users, get_user, grant_role, revoke_role, add_role,
                           remove_role, list_roles, get_role, grant_permission, revoke_permission,
                           enable_auth, disable_auth, is_auth_enabled, get_status, defragment,
                           list_alarms, clear_alarm))
#undef TROUPE_INSTANTIATE

std::int64_t client::put(std::string key, std::string value, lease_id lease,
                         const kv::call_options& options) const {
  return call(kv::put{std::move(key), std::move(value), lease}, options).revision;
}

std::optional<kv::entry> client::get(std::string key, const kv::call_options& options) const {
  return call(kv::get{std::move(key)}, options).found;
}

std::int64_t client::for_each(kv::key_range keys,
                              const std::function<void(const kv::entry&)>& visit,
                              const kv::call_options& options) const {
  clients::range_pager pager{{std::move(keys)}};
  while (!pager.done()) {
    const auto [status, page] = call(clients::read_page{pager.request()}, options);
    if (!status.ok()) {
      if (!pager.shrink_after(status.code))
        throw clients::read_error_of(status);
      continue;
    }
    pager.advance(page);
    for (const auto& pair : page.entries)
      visit(pair);
  }
  return pager.revision();
}

std::int64_t client::erase(kv::key_range keys, const kv::call_options& options) const {
  return call(kv::erase{std::move(keys)}, options).deleted;
}

kv::txn_result client::commit(const kv::txn& txn, const kv::call_options& options) const {
  return call(txn, options);
}

} // namespace troupe
