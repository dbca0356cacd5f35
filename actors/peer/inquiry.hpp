#pragma once

#include "actors/net/dialer.hpp"
#include "actors/net/tls/tls_context.hpp"
#include "messages/clock.hpp"
#include "messages/peer.hpp"
#include "messages/rejoin.hpp"

#include <chrono>
#include <memory>
#include <optional>
#include <string>

namespace troupe::peer {

/// The outcome of one attempt to ask a peer.
struct inquiry_result {
  /// Empty if the attempt failed; the other fields then say why.
  std::optional<description_v1> description;
  std::string error;
  /// The peer is an etcd server.
  bool is_etcd = false;
  /// The first DNS lookup is still running; a later attempt will use its result.
  bool resolving = false;
  /// A TLS peer accepted the connection but did not reply in time. It may be resolving the names in
  /// this member's certificate.
  bool verifying = false;
  /// A TLS peer completed the handshake and then gave no reply, in time or at all.
  bool unverified = false;
  std::string url;
  rejoin_status_v1 status;

  /// Returns whether a member answered, rather than a process that waits to found or rejoin.
  bool is_running() const {
    return description && description->member != member_id{};
  }

  /// An unknown bootstrap id, on either side, matches any.
  bool belongs_to(cluster_id cluster, bootstrap_id bootstrap) const {
    return is_running() && description->cluster == cluster
           && (!bootstrap || !status.bootstrap || bootstrap == status.bootstrap);
  }
};

/// Asks the member at one peer URL for its cluster's membership, before this member's peer network
/// runs. Not thread-safe.
class inquiry {
public:
  /// @param tls null: plain TCP. @param timeout for each step: DNS, connect, handshake and reply.
  /// @param local_address see `dialer::options`.
  inquiry(std::string url, std::shared_ptr<tls::tls_context> tls, std::shared_ptr<const clock> time,
          std::chrono::milliseconds timeout, std::string local_address = {});

  /// Makes one blocking attempt. May be called again.
  /// @param detect_etcd after a failure, connects once more to detect etcd or an HTTP proxy.
  inquiry_result ask(const rejoin_request_v1& request = {}, bool detect_etcd = true);

private:
  /// Returns the start of the response to "GET /members"; empty if there is none.
  std::string probe_with_http();

  std::string url_;
  bool uses_tls_;
  std::shared_ptr<const clock> time_;
  std::chrono::milliseconds timeout_;
  /// Null if the URL is invalid. Keeps DNS results between attempts.
  std::unique_ptr<dialer> dialer_;
};

} // namespace troupe::peer
