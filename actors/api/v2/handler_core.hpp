#pragma once

#include "actors/api/v2/cluster_pages.hpp"
#include "actors/api/v2/routes.hpp"
#include "actors/api/v2/token_cache.hpp"
#include "actors/api/v2/wait_table.hpp"
#include "actors/api/v2/waiter_core.hpp"
#include "messages/health.hpp"
#include "messages/http.hpp"
#include "messages/rpc.hpp"
#include "storage/auth/shared_auth_state.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace troupe::v2_http {

struct handler_config {
  /// `call_id::edge` of the handler's calls to the service.
  std::uint32_t edge = 0;
  cluster_id cluster;
  local_member member;
  std::shared_ptr<const auth::shared_auth_state> auth;
  /// Requests that may be open, waits included. A further one fails with error 300.
  std::size_t max_open_requests = 65'536;
};

/// The work that one step of the handler leaves to its actor, to be done from top to bottom. A
/// waiter is named by the number of its request.
struct handler_output {
  struct new_waiter {
    std::uint64_t number = 0;
    call_id http;
    bool stream = false;
  };

  std::vector<new_waiter> new_waiters;
  /// To the service.
  std::vector<call_event> calls;
  /// To the edges.
  std::vector<http_response> responses;
  std::vector<http_body_part> parts;
  /// To the waiters; see `waiter_core`.
  std::map<std::uint64_t, std::uint64_t> start_after;
  std::map<std::uint64_t, std::vector<wait_event>> events;
  std::vector<std::uint64_t> writable;
  std::vector<std::uint64_t> ended_waiters;
};

/// Why a member ends all its waits.
enum class wait_ending : std::uint8_t {
  shutdown,
  /// The member replaces its state, so it will not see the events up to the new one.
  recovery,
};

/// Serves /v2/: turns HTTP requests into calls to the service, and their results into responses.
/// With auth on, it logs in with the request's Basic credentials first. Time comes in as
/// nanoseconds since 1970, and work goes out.
///
/// A wait gets its waiter before the history is searched, so that no event falls between the two.
/// The handler sends the header and the events from the history, and the waiter the live events.
class handler_core {
public:
  handler_core(handler_config config, std::int64_t unix_ns);

  /// Begins a step: ends the waits whose users have lost access, and notes the time and the leader.
  void advance(std::int64_t unix_ns, handler_output& out);

  void on(const http_request& request, handler_output& out);
  /// Ignores the events of unknown requests.
  void on(const http_event& event, handler_output& out);
  void on(const rpc_answer& answer, handler_output& out);
  void on(const v2::applied_changes& applied, handler_output& out);

  void on(const members_applied& members) {
    pages_.on(members);
  }

  /// Ends and refuses waits while the member is not serving.
  void on(const member_health& health, handler_output& out);

  /// A waiter has sent the end of its response.
  void on_waiter_done(std::uint64_t number, handler_output& out);

  /// Ends all waits, and refuses later ones.
  void end_waits(wait_ending reason, handler_output& out);

  std::size_t open_requests() const {
    return open_.size();
  }

private:
  enum class phase : std::uint8_t {
    logging_in,
    calling,
    /// A stream waits for its client to read an event from the history.
    paused,
    /// The waiter delivers events.
    live,
  };

  struct open_request {
    std::uint64_t number = 0;
    call_id http;
    routed_call call;
    std::string remote;
    std::string common_name;
    std::optional<basic_credentials> credentials;
    /// Their key in the token cache; empty until it is needed.
    std::string cache_key;
    /// Empty if the call is anonymous.
    login session;
    /// A request logs in at most once for each call.
    bool tried_login = false;
    phase now = phase::calling;
    /// `call_id::stream` of the newest call. Answers to earlier ones are ignored.
    std::int32_t attempt = 0;
    /// The metadata and the start of the newest call.
    std::shared_ptr<const call_metadata> metadata;
    std::int64_t called_at_ns = 0;
    /// The header of a wait's response was sent.
    bool responded = false;
  };

  // Many of these end the request, which invalidates the reference.
  void authenticate(open_request& request, handler_output& out);
  void on_login(open_request& request, const rpc_answer& answer, handler_output& out);
  void send_call(open_request& request, handler_output& out);
  void emit(open_request& request, rpc_method method, blob body, handler_output& out) const;
  void cancel_login(const open_request& request, handler_output& out);
  void on_result(open_request& request, std::string_view message, handler_output& out);
  void count_result(const open_request& request, std::size_t bytes) const;
  void on_history(open_request& request, const v2::Result& result, handler_output& out);
  bool has_access(const open_request& request) const;
  void fail(open_request& request, errc error, const std::string& detail, handler_output& out);
  void refuse_waits(handler_output& out);
  void refuse_wait(open_request& request, handler_output& out);
  /// Sends `response`, or ends the response that has begun, and forgets the request.
  void finish(open_request& request, http_response response, handler_output& out);
  void respond(call_id http, http_response response, handler_output& out) const;
  void forget(open_request& request, handler_output& out);

  handler_config config_;
  std::string cluster_hex_;
  std::int64_t unix_ns_;
  auth::auth_state_ptr auth_;
  cluster_pages pages_;
  store_counts counts_;
  token_cache tokens_;
  wait_table waits_;
  /// By number, which is never reused and is the `call_id::connection` of the request's calls.
  std::map<std::uint64_t, open_request> open_;
  std::map<call_id, std::uint64_t> by_http_;
  /// Cache key and number of each request that is logging in. The first success serves them all.
  std::set<std::pair<std::string, std::uint64_t>> logins_;
  std::uint64_t last_number_ = 0;
  std::optional<wait_ending> ending_;
  bool serving_ = true;
};

} // namespace troupe::v2_http
