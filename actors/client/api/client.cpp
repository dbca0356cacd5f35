#include "actors/client/api/blocking_call.hpp"
#include "actors/client/api/errors.hpp"
#include "actors/client/api/proto_mapping.hpp"
#include "actors/client/recipes/range_pager.hpp"

#include <troupe/client.hpp>
#include <utility>

namespace troupe {

client::client(std::shared_ptr<clients::client_runtime> runtime) : runtime_{std::move(runtime)} {}

template <class Request>
typename Request::result client::call(const Request& request) const {
  return clients::call_and_wait(*clients::checked(runtime_), request);
}

template kv::put_result client::call(const kv::put&) const;
template kv::get_result client::call(const kv::get&) const;
template kv::range_result client::call(const kv::range&) const;
template kv::erase_result client::call(const kv::erase&) const;
template kv::txn_result client::call(const kv::txn&) const;
template kv::done client::call(const kv::compact&) const;
template kv::done client::call(const kv::release&) const;
template kv::done client::call(const kv::proclaim&) const;
template kv::election_status client::call(const kv::get_election&) const;
template bool client::call(const kv::hold_barrier&) const;
template bool client::call(const kv::wait_barrier&) const;
template kv::enqueued client::call(const kv::enqueue&) const;
template kv::cluster_status client::call(const kv::get_cluster&) const;
template kv::member client::call(const kv::add_member&) const;
template kv::done client::call(const kv::remove_member&) const;
template kv::done client::call(const kv::promote_member&) const;
template kv::done client::call(const kv::move_leader&) const;

std::int64_t client::put(std::string key, std::string value, lease_id lease) const {
  return clients::call_and_wait(*clients::checked(runtime_),
                                kv::put{std::move(key), std::move(value), lease})
    .revision;
}

std::optional<kv::entry> client::get(std::string key) const {
  return call(kv::get{std::move(key)}).found;
}

std::int64_t client::for_each(kv::key_range keys,
                              const std::function<void(const kv::entry&)>& visit) const {
  clients::range_pager pager{clients::to_proto(kv::range{std::move(keys)})};
  while (!pager.done()) {
    auto [status, page] =
      clients::call_and_wait(*clients::checked(runtime_), clients::read_page{pager.request()});
    if (!status.ok()) {
      if (!pager.shrink_after(status.code))
        throw clients::read_error_of(status);
      continue;
    }
    pager.advance(page);
    for (auto& pair : *page.mutable_kvs())
      visit(clients::entry_of(pair));
  }
  return pager.revision();
}

std::int64_t client::erase(kv::key_range keys) const {
  return call(kv::erase{std::move(keys)}).deleted;
}

kv::txn_result client::commit(const kv::txn& txn) const {
  return call(txn);
}

} // namespace troupe
