#pragma once

#include "actors/sim/cluster/cluster.hpp"

#include <cstdint>
#include <functional>
#include <map>

namespace troupe::sim {

/// Sends any number of concurrent calls to the members, and reports how each ends. Calls require a
/// leader, as kube-apiserver's watches do, and have no deadline of their own.
class rpc_client final : public cluster_users {
public:
  using callback = std::function<void(errc)>;

  explicit rpc_client(cluster& members) : cluster_(members) {}

  /// `done` is called once, between steps. A watch stream stays open after its request.
  void call(node_number to, std::uint64_t connection, rpc_method method, blob body, callback done);

  void answered(node_number from, const rpc_answers& answers) override;
  void started(node_number) override {}
  void ended(node_number node) override;
  void applied(node_number) override {}

private:
  struct open_call {
    node_number node = 0;
    callback done;
  };

  void finish(callback done, errc result);

  cluster& cluster_;
  const std::shared_ptr<const call_metadata> metadata_ =
    std::make_shared<const call_metadata>(call_metadata{.require_leader = true});
  /// By stream, which is unique over all connections.
  std::map<std::int32_t, open_call> open_;
  std::int32_t last_stream_ = 0;
};

} // namespace troupe::sim
