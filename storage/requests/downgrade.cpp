#include "storage/requests/downgrade.hpp"

#include "messages/proto/record.pb.h"
#include "messages/version.hpp"

#include <string_view>

namespace troupe::apply {

namespace {

using storage::family;

constexpr std::string_view downgrade_key = "downgrade";

/// "X.Y", as etcd tells the version of a cluster.
std::string cluster_version() {
  return std::string{etcd_cluster_version.substr(0, etcd_cluster_version.rfind('.'))};
}

} // namespace

errc apply(mvcc::store& store, const etcdserverpb::DowngradeRequest& request,
           etcdserverpb::DowngradeResponse& response) {
  std::string bytes;
  const bool under_way = store.get(family::meta, downgrade_key, bytes);
  if (request.action() == etcdserverpb::DowngradeRequest::ENABLE) {
    if (under_way)
      return errc::downgrade_in_progress;
    record::DowngradeRecord record;
    // Only its presence counts. Members of all releases must store the same bytes.
    record.set_target_version("3.5.0");
    store.put(family::meta, downgrade_key, record.SerializeAsString());
  } else if (under_way) {
    store.erase(family::meta, downgrade_key);
  }
  response.set_version(cluster_version());
  response.mutable_header()->set_revision(store.revision());
  return errc::none;
}

errc validate_downgrade(const storage::read_view& view, etcdserverpb::DowngradeResponse& response) {
  if (!downgrade_target(view).empty())
    return errc::downgrade_in_progress;
  response.set_version(cluster_version());
  return errc::none;
}

std::string downgrade_target(const storage::read_view& view) {
  std::string bytes;
  return std::string{view.get(family::meta, downgrade_key, bytes) ? etcd_downgrade_version : ""};
}

} // namespace troupe::apply
