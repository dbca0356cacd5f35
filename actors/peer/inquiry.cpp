#include "actors/peer/inquiry.hpp"

#include "actors/peer/peer_pages.hpp"
#include "actors/peer/peer_scribe.hpp"
#include "actors/peer/peer_system.hpp"
#include "actors/peer/wire.hpp"
#include "actors/runtime/caf_logger.hpp"
#include "actors/runtime/log/log.hpp"
#include "messages/type_ids.hpp"

#include <array>
#include <boost/algorithm/string/predicate.hpp>
#include <caf/actor_cast.hpp>
#include <caf/io/middleman.hpp>
#include <caf/io/scribe.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/typed_actor.hpp>
#include <poll.h>
#include <set>
#include <sys/socket.h>
#include <utility>

namespace troupe::peer {

namespace {

using described = caf::typed_actor<caf::replies_to<describe_v1>::with<description_v1>,
                                   caf::replies_to<rejoin_request_v1>::with<rejoin_status_v1>>;

/// What the other end may announce at once: far more than a list of members takes.
constexpr std::size_t max_answer_bytes = std::size_t{4} << 20;

void describe(caf::actor_system& system, connection opened, std::chrono::milliseconds patience,
              const rejoin_request_v1& request, inquiry_result& result) {
  auto line = std::make_shared<wire>(opened.socket.get(), max_answer_bytes);
  const auto port = opened.other_end.port;
  auto scribe = make_peer_scribe(multiplexer_of(system), std::move(opened), line);
  auto broker = system.middleman().named_broker<peer_broker>(caf::atom("BASPout"));
  caf::scoped_actor self{system};
  caf::strong_actor_ptr remote;
  auto failed = [&](const caf::error& error) { result.error = system.render(error); };
  self->request(broker, patience, caf::connect_atom_v, std::move(scribe), port)
    .receive([&](const caf::node_id&, const caf::strong_actor_ptr& other,
                 const std::set<std::string>&) { remote = other; },
             failed);
  if (remote) {
    const auto session = caf::actor_cast<described>(remote);
    self->send(session, request);
    self->request(session, patience, describe_v1{})
      .receive([&](const description_v1& answer) { result.description = answer; }, failed);
    // Responses keep their order, so the status has arrived. A marker ends the wait otherwise:
    // after caf::after, CAF leaks an actor that skipped a stale timeout.
    self->send(self, caf::tick_atom_v);
    self->receive([&](const rejoin_status_v1& status) { result.status = status; },
                  [](caf::tick_atom) {});
  }
  line->hang_up();
}

/// Sends a request that fits into the socket's empty buffer.
bool send_request(connection& to, std::string_view request) {
  std::size_t sent = 0;
  if (to.tls)
    return to.tls->write(request.data(), request.size(), sent) == tls::outcome::done;
  return ::send(to.socket.get(), request.data(), request.size(), MSG_NOSIGNAL) > 0;
}

/// Appends the bytes that arrive within `timeout`. Returns false if no more will come.
bool receive_some(connection& from, std::chrono::milliseconds timeout, std::string& to) {
  pollfd readable{from.socket.get(), POLLIN, 0};
  if (timeout.count() <= 0 || ::poll(&readable, 1, static_cast<int>(timeout.count())) <= 0)
    return false;
  // Takes a whole TLS record.
  std::array<char, 16384> buffer;
  if (from.tls) {
    std::size_t got = 0;
    const auto outcome = from.tls->read(buffer.data(), buffer.size(), got);
    if (outcome == tls::outcome::done)
      to.append(buffer.data(), got);
    return outcome == tls::outcome::done || outcome == tls::outcome::wants_read;
  }
  const auto got = ::recv(from.socket.get(), buffer.data(), buffer.size(), 0);
  if (got > 0)
    to.append(buffer.data(), static_cast<std::size_t>(got));
  return got > 0;
}

} // namespace

inquiry::inquiry(std::string url, std::shared_ptr<tls::tls_context> tls,
                 std::shared_ptr<const clock> time, std::chrono::milliseconds timeout,
                 std::string local_address)
    : url_(std::move(url)), uses_tls_(tls != nullptr), time_(std::move(time)), timeout_(timeout) {
  if (const auto where = parse_endpoint(url_))
    dialer_ = std::make_unique<dialer>(std::vector{*where},
                                       dialer::options{.interval = timeout,
                                                       .patience = timeout,
                                                       .silence = timeout,
                                                       .local_address = std::move(local_address)},
                                       time_, std::move(tls));
}

inquiry_result inquiry::ask(const rejoin_request_v1& request, bool detect_etcd) {
  inquiry_result result{.url = url_};
  if (!dialer_) {
    result.error = url_ + " is not a valid peer URL";
    return result;
  }
  auto opened = dialer_->dial(result.error);
  if (!opened) {
    result.resolving = dialer_->resolving();
    return result;
  }
  const auto started = time_->now();
  {
    // A new system each time: CAF does not repeat its handshake with a node that it has seen.
    peer_system_config config;
    caf::actor_system system{config};
    describe(system, std::move(*opened), timeout_, request, result);
    release_caf_logger();
  }
  if (result.description)
    return result;
  result.unverified = uses_tls_;
  result.verifying = uses_tls_ && time_->now() - started >= timeout_ / 2;
  // etcd names its cluster in a header. Troupe does so only if a proxy has added to the request.
  const auto response = detect_etcd ? probe_with_http() : "";
  const bool names_cluster = boost::algorithm::icontains(response, "\r\nX-Etcd-Cluster-ID:");
  const bool is_troupe = boost::algorithm::icontains(response, peer_pages::marker_header);
  const bool is_other_http = response.starts_with("HTTP/") && (names_cluster || !is_troupe);
  result.is_etcd = names_cluster && !is_troupe;
  if (is_other_http)
    result.error = result.is_etcd ? "this peer is etcd" : http_peer_error;
  // A link cannot tell if the proxy waits for the end of a request line, and stays silent.
  if (is_other_http && !result.is_etcd)
    log::warn("failed to reach peer", {{"url", url_}, {"error", result.error}});
  result.error = url_ + ": " + result.error;
  // In TLS 1.3 the server checks the client's certificate last, and then just closes.
  if (uses_tls_ && !is_other_http)
    result.error += "; the peer may have rejected this member's certificate, see its log";
  return result;
}

std::string inquiry::probe_with_http() {
  std::string unused;
  auto opened = dialer_->dial(unused);
  if (!opened || !send_request(*opened, "GET /members HTTP/1.0\r\n\r\n"))
    return {};
  constexpr std::size_t max_header_bytes = 4096;
  const auto deadline = time_->now() + timeout_;
  std::string response;
  while (response.size() < max_header_bytes && response.find("\r\n\r\n") == std::string::npos)
    if (!receive_some(
          *opened, std::chrono::ceil<std::chrono::milliseconds>(deadline - time_->now()), response))
      break;
  return response;
}

} // namespace troupe::peer
