#pragma once

#include "actors/relay/leases/keep_alive_stream.hpp"
#include "actors/relay/leases/upstream_streams.hpp"

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace troupe::relays {

struct keep_alive_output {
  /// To `upstream_streams`.
  std::vector<stream_command> commands;
  /// To the edges.
  std::vector<rpc_answer> answers;
  /// Client streams that were refused or ended for lack of memory.
  std::size_t rejected = 0;
};

/// Serves LeaseKeepAlive streams over a few upstream streams. Each renewal is sent upstream with
/// its caller's token, and only the response to that request acknowledges it. Renewals are sent
/// again when their endpoint fails. Pure.
///
/// All callers share one `Relay.KeepAlive` stream. If the upstream lacks that call, the callers of
/// each token share a LeaseKeepAlive stream. There, one renewal can end or block the stream. The
/// waiting clients then repeat their renewals on streams of their own, which isolates the cause.
class keep_alive_core {
public:
  /// @param max_bytes the memory of client streams and their renewals. New streams are refused when
  /// streams take 5/8 of it. When it is full, the stream with the largest backlog ends.
  explicit keep_alive_core(std::size_t max_bytes);

  keep_alive_core(const keep_alive_core&) = delete;
  keep_alive_core& operator=(const keep_alive_core&) = delete;

  /// The metadata of `event` has passed `relay_core`.
  void on(const call_event& event, time_point now, keep_alive_output& out);
  void on(const stream_report& report, time_point now, keep_alive_output& out);

  /// Retries, and enforces the time limits. Call it several times a second.
  void on_tick(time_point now, keep_alive_output& out);

  std::size_t client_streams() const {
    return clients_.size();
  }

  std::size_t upstream_count() const {
    return upstreams_.size() + (leader_probe_ ? 1 : 0);
  }

private:
  struct client {
    call_id call;
    std::shared_ptr<const call_metadata> metadata;
    keep_alive_stream renewals{call};
    /// Its key in `backlogs_`.
    std::size_t bytes = 0;
    /// Its requests in flight, which are all on the stream `via`.
    std::size_t in_flight = 0;
    upstream_id via = {};
    /// Its requests need an upstream stream of their own.
    bool isolated = false;
    /// Its place in `queue_of`.
    std::optional<std::list<client*>::iterator> place = {};
  };

  /// A renewal in flight. It stays when its client ends, so its response acknowledges no other.
  struct request {
    call_id call;
    keep_alive_stream::renewal renewal;
    std::size_t bytes = 0;
    time_point sent;
  };

  enum class sharing : std::uint8_t { all_callers, one_token, one_client };
  /// The string is the token of the upstream stream.
  using route = std::pair<sharing, std::string>;

  struct upstream {
    route used_by;
    /// By id, which ascends.
    std::map<std::uint64_t, request> requests = {};
    /// The time of the last renewal, or of the first write after it was idle.
    time_point active_at = {};
    bool half_closed = false;
  };

  // keep_alive_core.cpp: clients.
  void open(const call_event& event, keep_alive_output& out);
  client* find_client(call_id call);
  std::list<client*>& queue_of(const client& who);
  /// Delivers the client's answers, and sends or queues its renewals. May erase the client.
  void advance(client& who, keep_alive_output& out);
  void set_backlog(client& who, std::size_t bytes);
  void end_client(call_id call, errc error, keep_alive_output& out);
  void erase_client(client& who);
  void probe_leader(keep_alive_output& out);

  // keep_alive_routing.cpp: upstream streams.
  void start_waiting(keep_alive_output& out);
  /// Returns a stream for the client's renewals, or none if too many are open.
  std::optional<upstream_id> choose_upstream(const client& who, keep_alive_output& out);
  void send_renewals(client& who, keep_alive_output& out);
  void on_response(upstream_id id, const blob& message, keep_alive_output& out);
  void on_end(upstream_id id, const clients::call_status& status, keep_alive_output& out);
  void check_upstream(upstream_id id, keep_alive_output& out);
  void half_close(upstream_id id, keep_alive_output& out);
  void fail_over(upstream_id id, keep_alive_output& out);
  /// Erases a stream and makes its renewals unsent. Returns their clients.
  std::vector<client*> erase_upstream(upstream_id id);

  std::size_t max_bytes_;
  /// While requests in flight take this much, clients wait.
  std::size_t max_in_flight_bytes_;
  time_point now_;
  std::uint64_t last_id_ = 0;

  std::map<call_id, client> clients_;
  /// The clients with unanswered renewals, by the memory of those.
  std::set<std::pair<std::size_t, call_id>> backlogs_;
  std::size_t backlog_bytes_ = 0;
  /// Clients with a backlog and no request in flight, oldest first.
  std::list<client*> waiting_, waiting_isolated_;

  /// The clients that have `require_leader`.
  std::set<call_id> leader_clients_;
  /// An idle stream with `require_leader`. When it ends with "no leader", so do `leader_clients_`.
  std::optional<upstream_id> leader_probe_;

  std::map<upstream_id, upstream> upstreams_;
  /// Those that take the renewals of further clients.
  std::map<route, upstream_id> shared_;
  std::size_t isolated_upstreams_ = 0;
  std::size_t in_flight_bytes_ = 0;
  /// `Relay.KeepAlive` is not tried until then.
  time_point unsupported_until_ = time_point::min();
};

} // namespace troupe::relays
