#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/io/fwd.hpp>
#include <cstdint>

namespace troupe {

/// To an edge from itself: behind everything that a round of its multiplexer brings.
struct end_of_round {};

/// The rounds of an edge's multiplexer, each of which reads all sockets that have something. CAF
/// makes nothing of `halt` and `trigger` for one handle in one round, and then ignores every
/// `trigger` that follows; of `trigger` and `halt` likewise. So both are asked for at most once per
/// round.
class edge_rounds {
public:
  /// `broker` outlives this and takes `end_of_round`.
  explicit edge_rounds(caf::io::abstract_broker& broker) : broker_(broker) {}

  /// Has `end_of_round` come, unless it is on its way.
  void end_later();

  /// It has come.
  void ended() {
    open_ = false;
  }

  /// Of the newest round whose end was asked for.
  std::uint64_t number() const {
    return number_;
  }

private:
  caf::io::abstract_broker& broker_;
  /// The end of the round of this number is still to come.
  bool open_ = false;
  std::uint64_t number_ = 0;
};

} // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::end_of_round)
