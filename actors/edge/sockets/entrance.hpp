#pragma once

#include "actors/edge/sockets/edge_rounds.hpp"
#include "actors/edge/sockets/listener.hpp"

#include <caf/io/accept_handle.hpp>
#include <caf/io/fwd.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

namespace troupe {

/// A listener whose descriptor belongs to the edge; -1: CAF opens the port.
struct door {
  int descriptor;
  std::uint16_t port;
  listener_mode mode;
};

/// Where clients come in: the listeners of an edge, which let in only so many at a time.
class entrance {
public:
  /// `broker` and `rounds` outlive this.
  entrance(caf::io::abstract_broker& broker, edge_rounds& rounds, std::vector<door> doors)
      : broker_(broker), rounds_(rounds), doors_(std::move(doors)) {}

  /// Begins to accept on all doors.
  void open();

  bool is_open() const {
    return !acceptors_.empty();
  }

  /// So many may come in from now on, whatever was said before.
  void admit(std::size_t clients);

  /// The mode of the listener that accepted a connection.
  const listener_mode& mode_of(caf::io::accept_handle acceptor) const {
    return modes_.at(acceptor);
  }

  /// One has come in.
  void count_in();

  /// To be called at the end of each round: accepts again if it may.
  void resume();

  /// Closes the doors that were never opened.
  void give_up();

  /// Accepts no more. Not in the round in which the doors were opened: then CAF leaks them.
  /// @returns whether any was open.
  bool close();

private:
  caf::io::abstract_broker& broker_;
  edge_rounds& rounds_;
  std::vector<door> doors_;
  std::vector<caf::io::accept_handle> acceptors_;
  std::map<caf::io::accept_handle, listener_mode> modes_;
  /// Who may still come in.
  std::size_t places_ = 0;
  /// The acceptors are in the multiplexer's loop, as new ones are.
  bool accepting_ = true;
  /// The round in which they were halted.
  std::uint64_t halted_in_round_ = 0;
};

} // namespace troupe
