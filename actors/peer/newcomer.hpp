#pragma once

#include "actors/net/connection.hpp"
#include "actors/net/origin_check.hpp"
#include "actors/peer/http_exchange.hpp"
#include "actors/peer/waiting_room.hpp"
#include "messages/clock.hpp"

#include <cstddef>
#include <memory>
#include <span>
#include <string>

namespace troupe::peer {

/// Size of the header in front of every message of CAF's protocol.
inline constexpr std::size_t header_bytes = 32;

/// Whether a connection may begin so: the handshake of a client with a payload below 1 KiB.
bool opens_a_connection(std::span<const unsigned char, header_bytes> header);

/// A connection at the door: first TLS, if the port has it, with a certificate for the address it
/// comes from, if the port wants that; then the first header, which is looked at and left where it
/// is. An HTTP request in its place gets a response.
///
///                                              +--HTTP--> responding --> responded
///                                              |
///   securing --done--> locating --at home--> announcing --header--> ready
///      |                  |                      |
///      +------------------+----------------------+--closed, elsewhere, garbage--> refused
class newcomer {
public:
  enum class phase { securing, locating, announcing, ready, refused, responding, responded };

  /// @param by when it must be ready. @param seat what it occupies until somebody knows it.
  /// @param origins for a port that wants to know where it comes from; outlives it.
  /// @param pages outlives it. Null: HTTP is refused.
  newcomer(connection from, time_point by, std::shared_ptr<waiting_room::seat> seat,
           origin_checks* origins = nullptr, const peer_pages* pages = nullptr);

  /// Goes as far as it can without waiting. @param over nothing more will come.
  phase advance(time_point now, bool over = false);

  /// What to poll its descriptor for.
  short wants() const {
    return wants_;
  }

  /// Its socket, or what tells that it goes on.
  int descriptor() const {
    return phase_ == phase::locating && origin_ ? origin_->descriptor() : connection_.socket.get();
  }

  time_point deadline() const {
    return by_;
  }

  bool speaks_http() const {
    return phase_ == phase::responding || phase_ == phase::responded;
  }

  /// Why it was refused; for people.
  const std::string& why() const {
    return why_;
  }

  /// Its TLS handshake failed, or its certificate is not for its address.
  bool failed_to_prove() const {
    return failed_to_prove_;
  }

  const host_and_port& other_end() const {
    return connection_.other_end;
  }

  /// Once it is ready or refused.
  connection take_connection() {
    return std::move(connection_);
  }

  std::shared_ptr<waiting_room::seat> take_seat() {
    return std::move(seat_);
  }

private:
  phase secure();
  phase locate(time_point now);
  phase read_header(bool over);
  phase peek_through_tls();
  bool begins_http(unsigned char first) const;
  phase respond();
  phase judge(const unsigned char* header);
  phase refuse(std::string why);

  connection connection_;
  time_point by_;
  std::shared_ptr<waiting_room::seat> seat_;
  origin_checks* origins_;
  const peer_pages* pages_;
  std::optional<origin_check> origin_;
  http_exchange http_;
  phase phase_;
  short wants_;
  std::string why_;
  bool failed_to_prove_ = false;
};

} // namespace troupe::peer
