#pragma once

#include "actors/edge/protocol/edge_config.hpp"
#include "actors/net/origin_check.hpp"
#include "actors/net/tls/tls_stream.hpp"
#include "messages/clock.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe {

/// The computation that one handshake needs for the bytes received so far. It runs outside the I/O
/// thread and then goes back to `tls_handshakes` with its results.
struct handshake_step {
  std::uint64_t connection = 0;
  /// Null before the first step. Only the holder of the step may use it.
  std::shared_ptr<tls::stream> stream;
  /// After `run`, the bytes that follow the handshake.
  std::string input;
  /// The server has already sent handshake messages to this client.
  bool begun = false;
  /// Expires when the handshake has ended, after which `run` does nothing.
  std::weak_ptr<const void> wanted = {};

  std::vector<char> output = {};
  tls::outcome outcome = tls::outcome::wants_read;
  std::string error = {};

  /// Takes up to a few milliseconds, and reads the certificate files if they have changed.
  void run(tls::tls_context& context);
};

/// Removes and returns the step to run next: one that is no longer wanted, which frees its slot at
/// no cost, or else the oldest of a begun handshake, or else the newest.
/// @pre `waiting` is not empty, and is in the order of arrival.
handshake_step take_most_urgent(std::vector<handshake_step>& waiting);

/// What the owner of the sockets must do for one connection.
struct handshake_event {
  enum class kind : std::uint8_t {
    /// The handshake continues, and `wants_pause` may have changed.
    progress,
    /// The client does not use TLS, which its listener allows. Serve `input`.
    plaintext,
    /// Serve the connection through `stream`, beginning with `input`.
    established,
    /// Log `error` and close the connection, if it is still open.
    failed,
  };

  kind what = kind::progress;
  std::uint64_t connection = 0;
  /// To be sent first.
  std::vector<char> output = {};
  std::string input = {};
  std::shared_ptr<tls::stream> stream = {};
  std::string remote = {};
  std::string error = {};
};

/// Tracks the connections of TLS listeners from accept to the end of the handshake, and enforces
/// the handshake limits of `edge_config`. It does no I/O and no cryptography itself.
///
/// A connection gets TLS state only when it has sent bytes and holds one of `max_handshakes` slots.
/// The others wait, and the newest gets the next free slot: under overload, the oldest would time
/// out before they finish. While some wait and the workers are short of steps, a client that stalls
/// its handshake loses its slot.
class tls_handshakes {
public:
  /// `config` outlives this. `names` resolves host names for `edge_config::checks_client_address`.
  explicit tls_handshakes(const edge_config& config,
                          peer::name_service names = peer::system_names())
      : config_(config), origins_(std::move(names)) {}

  struct new_connection {
    /// The client's address, for the log.
    std::string remote;
    /// The client's IP address; empty on a Unix domain socket.
    std::string ip;
    bool allows_plaintext = false;
  };

  /// `connection` must be greater than all earlier ones.
  void add(std::uint64_t connection, new_connection from, time_point now);

  void receive(std::uint64_t connection, std::string_view bytes, time_point now);

  /// Takes back a step that has run.
  void finish(handshake_step step, time_point now);

  /// The socket is closed. Bytes that came before may still explain why.
  void lost(std::uint64_t connection);

  /// Ends handshakes that are overdue or stalled, and polls address checks.
  void tick(time_point now);

  bool empty() const {
    return handshakes_.empty();
  }

  /// Forgets all connections, without events.
  void clear();

  /// True while the connection has unprocessed input that must not grow.
  bool wants_pause(std::uint64_t connection) const;

  /// True while the handshake may complete without further input.
  bool is_working(std::uint64_t connection) const;

  /// Each step must be run and passed to `finish`. At most `max_handshakes` are out at a time.
  std::vector<handshake_step> take_steps() {
    return std::exchange(steps_, {});
  }

  std::vector<handshake_event> take_events() {
    return std::exchange(events_, {});
  }

private:
  enum class phase : std::uint8_t { silent, queued, computing, awaiting_client, checking_address };

  struct handshake {
    new_connection from;
    time_point accepted;
    phase state = phase::silent;
    bool is_lost = false;
    /// For these two, see `handshake_step`.
    bool begun = false;
    std::shared_ptr<const void> wanted = std::make_shared<char>();
    std::string input = {};
    std::shared_ptr<tls::stream> stream = {};
    /// The time spent in `silent`, once that has ended.
    std::chrono::nanoseconds silence{0};
    /// The time spent in `awaiting_client` before `awaiting_since`.
    std::chrono::nanoseconds awaited{0};
    time_point awaiting_since = {};
    std::optional<peer::origin_check> address_check = {};
  };

  using table = std::map<std::uint64_t, handshake>;
  using entry = table::iterator;

  bool is_overdue(const handshake& pending, time_point now) const;
  void classify(entry at);
  void compute(entry at);
  void check_address(entry at, time_point now);
  void establish(entry at);
  void fail(entry at, std::string error);
  void remove(entry at);
  void fill_slots();

  const edge_config& config_;
  peer::origin_checks origins_;
  /// In the order in which they were accepted.
  table handshakes_;
  /// A step that is out keeps its slot, even if its connection is gone.
  std::set<std::uint64_t> slots_;
  /// Bounded by `edge_config::max_connections`.
  std::set<std::uint64_t> queued_;
  std::vector<handshake_step> steps_;
  std::size_t steps_out_ = 0;
  std::vector<handshake_event> events_;
};

} // namespace troupe
