#pragma once

#include "actors/edge/protocol/edge_config.hpp"
#include "actors/edge/protocol/edge_shared.hpp"
#include "actors/edge/protocol/heard.hpp"
#include "actors/edge/sockets/client_table.hpp"
#include "actors/edge/sockets/edge_rounds.hpp"
#include "actors/edge/sockets/listener.hpp"
#include "actors/edge/sockets/tls_handshakes.hpp"
#include "actors/runtime/counters/edge_counters.hpp"
#include "messages/clock.hpp"

#include <caf/io/connection_handle.hpp>
#include <caf/io/fwd.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace troupe {

/// The connections of an edge and their sockets: carries bytes both ways, as fast as each client
/// takes them, and ends what is over, stands still or has lost its client.
class client_sockets {
public:
  /// All of these outlive this. `broker` takes `connection_closed_msg`.
  client_sockets(caf::io::abstract_broker& broker, edge_rounds& rounds, const edge_config& config,
                 edge_counters& counters);

  /// False on CAF's test multiplexer, whose handles are no descriptors.
  bool are_real() const {
    return real_;
  }

  edge_shared& shared() {
    return clients_.shared();
  }

  std::size_t size() const {
    return clients_.size();
  }

  /// A connection was accepted.
  void add(caf::io::connection_handle handle, const listener_mode& mode, time_point now);

  /// An empty message is the end of the input; see `add_client_doorman`.
  void on(const caf::io::new_data_msg& msg, time_point now, heard& out);
  void on(const caf::io::data_transferred_msg& msg, time_point now);
  void on(const caf::io::connection_closed_msg& msg, time_point now, heard& out);

  /// The caller has these run on another thread, and passes each back to `on`.
  std::vector<handshake_step> take_handshake_steps() {
    return handshakes_.take_steps();
  }

  void on(handshake_step&& step, time_point now, heard& out);

  /// By `call_id::connection`; null if it is closed. Whoever tells its connection something touches
  /// it then.
  accepted_client* find(std::uint64_t number) {
    return clients_.find(number);
  }

  /// `pump_touched` will look at it.
  void touch(accepted_client& c);

  /// Writes what the touched ones have to say.
  void pump_touched(time_point now, heard& out);

  /// To be called at the end of each round: reads from those that want it and from no others.
  void switch_reading();

  /// Looks after those whose time has come.
  void tick(time_point now, heard& out);

  /// Until this time `tick` has nothing to do, unless an event comes first.
  time_point idle_until(time_point now);

  /// Lets all take no more calls, also those that are still to come.
  void drain(time_point now);

  bool is_draining() const {
    return draining_;
  }

  void cut_all();

  /// Cuts up to `count` connections that have no open call and were sent nothing after `since`,
  /// oldest first. Returns their number.
  std::size_t cut_idle(std::size_t count, time_point since);

private:
  void receive(accepted_client& c, std::string_view bytes, time_point now, heard& out);
  void decrypt(accepted_client& c, std::string_view bytes, time_point now, heard& out);
  bool end_input(accepted_client& c, time_point now);
  void advance_handshakes(time_point now, heard& out);
  void establish(accepted_client& c, std::shared_ptr<tls::stream> stream, time_point now);
  void pump(accepted_client& c, time_point now, heard& out);
  template <class Append>
  void send(accepted_client& c, time_point now, Append append);
  void on_written(accepted_client& c, std::size_t bytes);
  void schedule(accepted_client& c, time_point now);
  void check(accepted_client& c, time_point now, heard& out);
  void close(accepted_client& c, time_point now);
  static bool is_finished(const accepted_client& c);
  bool wants_reading(const accepted_client& c) const;
  void switch_reading_later(accepted_client& c);
  void cut(accepted_client& c);
  void cut(accepted_client& c, std::string_view cause);
  void retry_reads(heard& out);
  void evict_stalled(time_point now, heard& out);
  bool may_have_gone(const accepted_client& c) const;
  void cut_hung_up(time_point now);
  std::chrono::nanoseconds patience_with(const accepted_client& c) const;
  void shut(accepted_client& c, int how);
  void shrink(accepted_client& c);

  caf::io::abstract_broker& broker_;
  edge_rounds& rounds_;
  const edge_config& config_;
  edge_counters& counters_;
  bool real_;
  bool draining_ = false;

  client_table clients_;
  tls_handshakes handshakes_;
  /// Plaintext of the TLS connection that is being read or written, shared by all of them.
  std::vector<char> decrypted_;
  std::vector<char> to_encrypt_;
  /// The bytes of the current `send`.
  std::vector<char> to_send_;
  std::vector<std::uint64_t> touched_;
  /// Those that are to be read from the end of this round on, or no more.
  std::vector<std::uint64_t> switching_;
  time_point next_hang_up_check_;
  shortage_monitor shortages_;
};

} // namespace troupe
