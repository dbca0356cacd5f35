#pragma once

#include "actors/diagnostics/console/cluster_report.hpp"
#include "actors/diagnostics/console/member_reporter.hpp"
#include "actors/grpc/grpc_wire.hpp"
#include "messages/auth.hpp"
#include "messages/console_file.hpp"
#include "messages/diagnostics_call.hpp"
#include "messages/http.hpp"
#include "messages/member_status.hpp"
#include "messages/rpc.hpp"
#include "storage/auth/shared_auth_state.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::console {

struct console_config {
  std::vector<console_file> files;
  local_sources local;
  std::shared_ptr<const auth::shared_auth_state> auth;
  /// `call_id::edge` of the calls that the console makes.
  std::uint32_t edge = 0;
  /// For Status, which may wait for a leader to check a token.
  std::chrono::nanoseconds status_timeout = std::chrono::seconds{7};
  /// For the rest. What has not arrived by then is reported as missing.
  std::chrono::nanoseconds collect_timeout = std::chrono::seconds{1};
  /// Polls in progress; a further one is refused.
  std::size_t max_polls = 256;
};

/// Asks which caller a token stands for; the response goes to `console_core::on_caller`.
struct token_query {
  std::uint64_t poll = 0;
  std::string token;
};

/// What one step of the console asks of its actor.
struct console_output {
  /// To the service.
  std::vector<call_event> calls;
  std::vector<token_query> token_queries;
  /// To all peers, in this order.
  std::vector<status_details_v1> detail_requests;
  std::vector<status_request_v1> status_requests;
  /// To the edges.
  std::vector<http_response> responses;
  std::vector<rpc_answer> answers;
};

/// Serves the console's files, the cluster view at /console/api/cluster, and the Diagnostics RPCs.
/// No I/O; one thread.
///
/// A request for the cluster view (a poll) calls Status with the client's credentials, so that the
/// service checks them as for any gateway call. Only then does it call MemberList, again as the
/// client, and ask the peers for their figures. A Diagnostics call is a poll that the service has
/// already checked. None of this needs a leader.
class console_core {
public:
  explicit console_core(console_config config);

  /// @pre `http_rules::answer_at_once` has passed the request.
  void on(const http_request& request, console_output& out);

  /// Ignores responses to calls of others.
  void on(const rpc_answers& answers, console_output& out);

  void on(const diagnostics_call& call, console_output& out);
  void on(const status_details_v1& details, console_output& out);
  void on(const status_report_v1& report, console_output& out);
  void on_caller(std::uint64_t poll, const caller& sender, console_output& out);

  /// Ends the polls whose deadline has passed.
  void on_tick(console_output& out);

  /// `time_point::max()` if no poll is in progress.
  time_point next_deadline() const;

  /// Returns this member's response to a peer. Thread-safe.
  peer::status_reply respond(const peer::status_query& query) const;

private:
  struct open_poll {
    call_id http;
    std::shared_ptr<const call_metadata> metadata;
    time_point deadline;
    /// Status has succeeded.
    bool admitted = false;
    std::optional<caller> sender = {};
    cluster_report report = {};
    /// Empty for the cluster view.
    std::optional<diagnostics_call> rpc = {};
  };

  using poll_table = std::map<std::uint64_t, open_poll>;

  void begin(const http_request& request, console_output& out);
  void collect(poll_table::iterator poll, console_output& out);
  call_event call_of(poll_table::const_iterator poll, rpc_method method) const;
  void finish_if_complete(poll_table::iterator poll, console_output& out);
  void finish(poll_table::iterator poll, console_output& out);
  void fail(poll_table::iterator poll, const grpc_refusal& why, console_output& out);

  console_config config_;
  member_reporter reporter_;
  /// By a number that is also the `call_id::connection` of its calls and the round of its status
  /// request.
  poll_table polls_;
  /// The health checks share the edge number, and count their calls from 1.
  std::uint64_t last_poll_ = std::uint64_t{1} << 63;
};

} // namespace troupe::console
