#include "actors/edge/sockets/tls_handshakes.hpp"

#include <algorithm>
#include <iterator>
#include <system_error>

namespace troupe {

namespace {

constexpr char handshake_record_type = 0x16;
/// More than a usual ClientHello.
constexpr std::size_t hello_bytes = 4096;
constexpr auto closed_by_client = "the client closed the connection during the TLS handshake";

/// The same response as Go's HTTP server gives.
constexpr std::string_view plaintext_response =
  "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n";

} // namespace

void handshake_step::run(tls::tls_context& context) {
  if (wanted.expired())
    return;
  try {
    if (!stream)
      stream = std::make_shared<tls::stream>(context);
    std::string_view rest = input;
    outcome = stream->handshake(rest, output);
    input.erase(0, input.size() - rest.size());
    error = stream->state().why();
  } catch (const tls::tls_error& failure) {
    outcome = tls::outcome::failed;
    error = failure.what();
  }
}

handshake_step take_most_urgent(std::vector<handshake_step>& waiting) {
  auto next = std::ranges::find_if(waiting, [](const auto& step) { return step.wanted.expired(); });
  if (next == waiting.end())
    next = std::ranges::find_if(waiting, &handshake_step::begun);
  if (next == waiting.end())
    --next;
  auto step = std::move(*next);
  waiting.erase(next);
  return step;
}

void tls_handshakes::add(std::uint64_t connection, new_connection from, time_point now) {
  handshakes_.emplace(connection,
                      handshake{.from = std::move(from), .accepted = now, .awaiting_since = now});
}

void tls_handshakes::receive(std::uint64_t connection, std::string_view bytes, time_point now) {
  const auto at = handshakes_.find(connection);
  if (at == handshakes_.end() || bytes.empty())
    return;
  auto& pending = at->second;
  pending.input.append(bytes);
  if (pending.state == phase::silent) {
    pending.silence = now - pending.accepted;
    classify(at);
    fill_slots();
  } else if (pending.state == phase::awaiting_client) {
    pending.awaited += now - pending.awaiting_since;
    compute(at);
  }
}

void tls_handshakes::classify(entry at) {
  auto& [connection, pending] = *at;
  if (pending.input.front() == handshake_record_type) {
    pending.state = phase::queued;
    queued_.insert(connection);
  } else if (pending.from.allows_plaintext) {
    events_.push_back({.what = handshake_event::kind::plaintext,
                       .connection = connection,
                       .input = std::move(pending.input)});
    remove(at);
  } else {
    fail(at, "tls: first record does not look like a TLS handshake; use an https:// endpoint");
    events_.back().output.assign(plaintext_response.begin(), plaintext_response.end());
  }
}

void tls_handshakes::compute(entry at) {
  auto& [connection, pending] = *at;
  pending.state = phase::computing;
  ++steps_out_;
  steps_.push_back({connection, std::move(pending.stream), std::exchange(pending.input, {}),
                    pending.begun, pending.wanted});
  events_.push_back({.connection = connection});
}

void tls_handshakes::finish(handshake_step step, time_point now) {
  --steps_out_;
  const auto at = handshakes_.find(step.connection);
  if (at == handshakes_.end()) {
    slots_.erase(step.connection);
    return fill_slots();
  }
  auto& pending = at->second;
  pending.state = phase::awaiting_client;
  pending.awaiting_since = now;
  pending.begun = pending.begun || !step.output.empty();
  pending.stream = std::move(step.stream);
  pending.input.insert(0, step.input);
  events_.push_back({.connection = step.connection, .output = std::move(step.output)});
  if (step.outcome == tls::outcome::done && pending.is_lost)
    remove(at);
  else if (step.outcome == tls::outcome::done)
    check_address(at, now);
  else if (step.outcome != tls::outcome::wants_read)
    fail(at, "tls: " + step.error);
  else if (!pending.input.empty())
    compute(at);
  else if (pending.is_lost)
    fail(at, closed_by_client);
  fill_slots();
}

void tls_handshakes::check_address(entry at, time_point now) {
  auto& pending = at->second;
  const auto& ip = pending.from.ip;
  if (!config_.checks_client_address || ip.empty())
    return establish(at);
  if (!pending.address_check) {
    const auto names = pending.stream->state().names();
    if (peer::names_address(names, ip))
      return establish(at);
    pending.state = phase::checking_address;
    try {
      if (!names.hosts.empty())
        pending.address_check = origins_.of(names, ip, now);
    } catch (const std::system_error& failure) {
      return fail(at, std::string{"tls: failed to check the client's address: "} + failure.what());
    }
  }
  const auto matches = pending.address_check ? pending.address_check->result() : false;
  if (matches == true)
    establish(at);
  else if (matches == false)
    fail(at, "tls: " + ip + " matches no subject alternative name of the client's certificate ("
               + pending.stream->state().describe_certificate() + ")");
}

void tls_handshakes::lost(std::uint64_t connection) {
  const auto at = handshakes_.find(connection);
  if (at == handshakes_.end())
    return;
  const auto state = at->second.state;
  if (state == phase::computing && at->second.begun)
    at->second.is_lost = true;
  else if (state == phase::silent)
    remove(at); // TCP health checks do this all the time.
  else
    fail(at, closed_by_client);
  fill_slots();
}

bool tls_handshakes::is_overdue(const handshake& pending, time_point now) const {
  auto charged = pending.silence + pending.awaited;
  if (pending.state != phase::queued && pending.state != phase::computing)
    charged += now - pending.awaiting_since;
  return charged >= config_.handshake_timeout
         || now - pending.accepted >= config_.handshake_total_timeout;
}

void tls_handshakes::tick(time_point now) {
  for (auto next = handshakes_.begin();
       next != handshakes_.end() && now - next->second.accepted >= config_.handshake_timeout;)
    if (const auto at = next++; is_overdue(at->second, now))
      fail(at, "tls: handshake timed out");
  // While the workers have a backlog, ending a slow client's handshake would only waste its work.
  const bool lacks_work = steps_out_ * 8 < config_.max_handshakes;
  for (auto slot = slots_.begin(); slot != slots_.end();) {
    // Advances first, because ending a handshake erases its slot.
    const auto at = handshakes_.find(*slot++);
    if (at == handshakes_.end())
      continue;
    const auto& pending = at->second;
    if (pending.state == phase::checking_address)
      check_address(at, now);
    else if (pending.state == phase::awaiting_client && lacks_work
             && slots_.size() + queued_.size() > config_.max_handshakes
             && pending.awaited + (now - pending.awaiting_since) >= config_.handshake_stall_timeout)
      fail(at, "tls: the client stalled its handshake while too many others were waiting");
  }
  fill_slots();
}

void tls_handshakes::clear() {
  while (!handshakes_.empty())
    remove(handshakes_.begin());
}

bool tls_handshakes::wants_pause(std::uint64_t connection) const {
  const auto at = handshakes_.find(connection);
  // Reading continues while a ClientHello waits, to notice if the client closes the connection.
  return at != handshakes_.end() && at->second.input.size() > (at->second.begun ? 0 : hello_bytes);
}

bool tls_handshakes::is_working(std::uint64_t connection) const {
  const auto at = handshakes_.find(connection);
  return at != handshakes_.end() && at->second.begun
         && (at->second.state == phase::computing || at->second.state == phase::checking_address);
}

void tls_handshakes::establish(entry at) {
  events_.push_back({.what = handshake_event::kind::established,
                     .connection = at->first,
                     .input = std::move(at->second.input),
                     .stream = std::move(at->second.stream)});
  remove(at);
}

void tls_handshakes::fail(entry at, std::string error) {
  events_.push_back({.what = handshake_event::kind::failed,
                     .connection = at->first,
                     .remote = std::move(at->second.from.remote),
                     .error = std::move(error)});
  remove(at);
}

void tls_handshakes::remove(entry at) {
  queued_.erase(at->first);
  if (at->second.state != phase::computing)
    slots_.erase(at->first);
  handshakes_.erase(at);
}

void tls_handshakes::fill_slots() {
  while (!queued_.empty() && slots_.size() < config_.max_handshakes) {
    const auto newest = queued_.extract(std::prev(queued_.end())).value();
    slots_.insert(newest);
    compute(handshakes_.find(newest));
  }
}

} // namespace troupe
