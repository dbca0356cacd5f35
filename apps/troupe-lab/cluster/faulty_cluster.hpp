#pragma once

#include "actors/client/transport/event_loop.hpp"
#include "apps/troupe-lab/cluster/client_proxy.hpp"
#include "apps/troupe-lab/cluster/fault.hpp"
#include "apps/troupe-lab/cluster/run_log.hpp"
#include "messages/rpc_method.hpp"

#include <google/protobuf/message.h>
#include <set>
#include <stop_token>
#include <troupe/cluster.hpp>

namespace troupe::lab_cluster {

struct cluster_settings {
  /// Of the proxy. 0 picks free ones.
  std::uint16_t first_port = 0;
  /// Precedes what the lab says about the cluster.
  std::string label = {};
  /// Adjusts each member.
  std::function<void(node_config&)> configure = [](node_config&) {};
  /// What the member list shows for each member. Empty: their URLs at the proxy.
  std::vector<std::string> advertised_urls = {};
};

/// Three members behind a proxy, and the faults that they can have. Not thread-safe.
class faulty_cluster {
public:
  /// Calls `on_connection` on another thread whenever a client connects.
  /// @throws std::exception if a port is taken or the members cannot start.
  faulty_cluster(const cluster_settings& settings, run_log& log,
                 std::function<void()> on_connection);
  ~faulty_cluster();

  std::vector<std::string> endpoints() const {
    return proxy_.urls();
  }

  /// Causes a fault, ends it after its duration or on `stop`, and waits until all members are
  /// current again. @throws std::exception
  fault_outcome inject(const fault& one, const std::stop_token& stop);

  /// Restarts and reconnects the members, and waits until all serve. @throws std::exception
  void recover();

  /// Stops the members until `recover`.
  void stop_all();

private:
  /// Returns when the fault's time is over.
  fault_outcome cause(const fault& one, const std::stop_token& stop);
  std::size_t member_of(const fault& one);
  fault_outcome hide_writes(const fault& one, const std::stop_token& stop);
  fault_outcome lose_all_leases(const fault& one, const std::stop_token& stop);
  fault_outcome lose_one_lease(const fault& one, const std::stop_token& stop);
  std::int64_t revision();
  std::string compact();
  bool expires_within(std::int64_t lease, milliseconds limit);
  /// Returns how many of them have ended.
  std::size_t await_end(std::set<std::int64_t> leases, milliseconds limit,
                        const std::stop_token& stop);
  std::set<std::int64_t> list_leases();
  void set_space_alarm(bool is_raised);
  void stop_member(std::size_t member);

  template <class Response>
  Response call(rpc_method method, const google::protobuf::Message& request);

  run_log& log_;
  const std::string label_;
  std::int64_t scratch_writes_ = 0;
  client_proxy proxy_;
  const std::unique_ptr<cluster> members_;
  const std::shared_ptr<clients::event_loop> loop_ = clients::make_thread_loop();
};

} // namespace troupe::lab_cluster
