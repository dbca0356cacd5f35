#include "actors/edge/sockets/client_sockets.hpp"

#include "actors/edge/sockets/client_doorman.hpp"
#include "actors/edge/sockets/hang_up.hpp"

#include <algorithm>
#include <array>
#include <caf/actor.hpp>
#include <caf/actor_cast.hpp>
#include <caf/io/abstract_broker.hpp>
#include <caf/io/network/default_multiplexer.hpp>
#include <caf/io/receive_policy.hpp>
#include <caf/io/scribe.hpp>
#include <caf/io/system_messages.hpp>
#include <caf/send.hpp>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <span>
#include <sys/socket.h>
#include <utility>

namespace troupe {

namespace {

/// Returns how much to write to `socket` in one call. The kernel will take that at once, so a
/// client that does not read leaves no more in CAF's buffer, which no budget counts.
std::size_t direct_write_bytes(int socket) {
  constexpr std::size_t max_bytes = std::size_t{256} << 10;
  std::array<std::uint32_t, SK_MEMINFO_VARS> memory{};
  socklen_t size = sizeof memory;
  ::getsockopt(socket, SOL_SOCKET, SO_MEMINFO, memory.data(), &size);
  const auto limit = memory[SK_MEMINFO_SNDBUF];
  // Half is left for the kernel's overhead.
  return std::min<std::size_t>((limit - std::min(limit, memory[SK_MEMINFO_WMEM_QUEUED])) / 2,
                               max_bytes);
}

/// Whether the kernel has output left after a shutdown, and has sent some within `patience`.
bool is_still_sending(int socket, std::chrono::nanoseconds patience) {
  tcp_info info{};
  socklen_t size = sizeof info;
  return ::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) == 0
         && info.tcpi_state == TCP_FIN_WAIT1
         && std::chrono::milliseconds{info.tcpi_last_data_sent} < patience;
}

} // namespace

client_sockets::client_sockets(caf::io::abstract_broker& broker, edge_rounds& rounds,
                               const edge_config& config, edge_counters& counters)
    : broker_(broker), rounds_(rounds), config_(config), counters_(counters),
      real_(dynamic_cast<caf::io::network::default_multiplexer*>(&broker.backend()) != nullptr),
      handshakes_(config) {}

/// Calls `append` with a buffer, and sends what it adds. CAF gets only the bytes that the socket
/// does not take at once: its writes cost two `epoll_ctl` calls, and buffers per connection.
template <class Append>
void client_sockets::send(accepted_client& c, time_point now, Append append) {
  to_send_.clear();
  append(to_send_);
  std::span<const char> rest{to_send_};
  if (!rest.empty() && c.unsent == 0) {
    c.last_progress = now;
    // After an error CAF tries again, and reports it.
    const auto written =
      real_ ? ::send(static_cast<int>(c.handle.id()), rest.data(), rest.size(), MSG_NOSIGNAL) : 0;
    if (written > 0) {
      rest = rest.subspan(static_cast<std::size_t>(written));
      on_written(c, static_cast<std::size_t>(written));
    }
  }
  if (rest.empty())
    return;
  c.unsent += rest.size();
  broker_.write(c.handle, rest.size(), rest.data());
  broker_.flush(c.handle);
}

void client_sockets::add(caf::io::connection_handle handle, const listener_mode& mode,
                         time_point now) {
  auto remote = real_ ? peer_address(static_cast<int>(handle.id())) : "test";
  auto& c = clients_.add(handle, config_, std::move(remote), now);
  c.link.set_transport({.serves_grpc = mode.serves_grpc,
                        .serves_http = mode.serves_http,
                        .serves_console = mode.serves_console});
  c.handshaking = mode.tls;
  if (mode.tls && !draining_)
    handshakes_.add(c.number,
                    {.remote = c.link.remote(),
                     .ip = real_ ? other_end(static_cast<int>(handle.id())).host : "",
                     .allows_plaintext = mode.plaintext},
                    now);
  broker_.ack_writes(handle, true);
  broker_.configure_read(handle, caf::io::receive_policy::at_most(client_read_bytes));
  counters_.connections_accepted.add(1);
  counters_.connections_open.set(clients_.size());
  if (draining_) {
    c.link.drain(now);
    touch(c);
  }
  schedule(c, now);
}

void client_sockets::on(const caf::io::new_data_msg& msg, time_point now, heard& out) {
  auto* c = clients_.find(msg.handle);
  if (c == nullptr)
    return;
  if (msg.buf.empty()) {
    if (c->closing || c->tls_ended || !end_input(*c, now)) {
      broker_.close(msg.handle);
      return on(caf::io::connection_closed_msg{msg.handle}, now, out);
    }
    touch(*c);
    return rounds_.end_later();
  }
  if (c->closing || c->tls_ended || c->input_ended) {
    c->ignored_bytes += msg.buf.size();
    if (c->ignored_bytes > config_.linger_bytes)
      cut(*c);
    return;
  }
  const std::string_view bytes{msg.buf.data(), msg.buf.size()};
  if (c->handshaking) {
    handshakes_.receive(c->number, bytes, now);
    advance_handshakes(now, out);
  } else if (c->encryption) {
    decrypt(*c, bytes, now, out);
  } else {
    receive(*c, bytes, now, out);
  }
  touch(*c);
  rounds_.end_later();
}

/// Returns whether the connection has to stay open for a response.
bool client_sockets::end_input(accepted_client& c, time_point now) {
  c.input_ended = true;
  // A request may follow the last handshake message.
  if (c.handshaking)
    return handshakes_.is_working(c.number);
  return c.link.end_input(now) && (c.unsent > 0 || !c.link.finished());
}

void client_sockets::receive(accepted_client& c, std::string_view bytes, time_point now,
                             heard& out) {
  c.link.receive(bytes, now, out);
  if (c.link.is_grpc())
    counters_.bytes_received.add(bytes.size());
}

void client_sockets::decrypt(accepted_client& c, std::string_view bytes, time_point now,
                             heard& out) {
  const auto unsent = c.unsent;
  tls::stream::decrypted result;
  send(c, now, [&](auto& buffer) { result = c.encryption->decrypt(bytes, decrypted_, buffer); });
  if (!result.plaintext.empty())
    receive(c, result.plaintext, now, out);
  c.tls_ended =
    result.state == tls::outcome::closed ? !end_input(c, now) : result.state != tls::outcome::done;
  if (result.state == tls::outcome::failed)
    shared().warnings.push_back({client_warning::what::closed_connection, c.link.remote(),
                                 "tls: " + c.encryption->state().why()});
  // TLS answers some records itself, without regard to backpressure.
  else if (c.unsent > unsent && c.unsent > config_.small_stall_bytes)
    cut(c, "the client sends TLS control messages and does not read the replies");
}

void client_sockets::on(handshake_step&& step, time_point now, heard& out) {
  handshakes_.finish(std::move(step), now);
  advance_handshakes(now, out);
  rounds_.end_later();
}

void client_sockets::advance_handshakes(time_point now, heard& out) {
  using enum handshake_event::kind;
  for (auto& event : handshakes_.take_events()) {
    if (event.what == failed) {
      config_.certificates->count_failed_handshake();
      shared().warnings.push_back({client_warning::what::rejected_connection,
                                   std::move(event.remote), std::move(event.error)});
    }
    auto* c = clients_.find(event.connection);
    if (c == nullptr || c->closing)
      continue;
    send(*c, now, [&](auto& to) { to.insert(to.end(), event.output.begin(), event.output.end()); });
    c->handshaking = event.what == progress;
    c->tls_ended = event.what == failed;
    if (event.what == plaintext) {
      receive(*c, event.input, now, out);
    } else if (event.what == established) {
      establish(*c, std::move(event.stream), now);
      decrypt(*c, event.input, now, out);
    }
    touch(*c);
  }
}

void client_sockets::establish(accepted_client& c, std::shared_ptr<tls::stream> stream,
                               time_point now) {
  auto transport = c.link.transport();
  transport.tls = true;
  if (config_.client_cert_auth)
    transport.common_name = stream->state().verified_common_name();
  // A new connection object, so that the timeout for the first request starts now.
  c.link = connection{config_.limits,
                      shared(),
                      {.edge = config_.number, .connection = c.number},
                      c.link.remote(),
                      now};
  c.link.set_transport(std::move(transport));
  c.encryption = std::move(stream);
  c.input_ended = false; // reported again when reading resumes
  // In TLS 1.3 the client sends the last handshake message. With Nagle's algorithm its first
  // request would wait 40 ms for our delayed ACK.
  if (const int on = 1; real_)
    ::setsockopt(static_cast<int>(c.handle.id()), IPPROTO_TCP, TCP_QUICKACK, &on, sizeof on);
}

void client_sockets::on(const caf::io::data_transferred_msg& msg, time_point now) {
  auto* c = clients_.find(msg.handle);
  if (c == nullptr)
    return;
  c->unsent = msg.remaining;
  c->last_progress = now;
  on_written(*c, msg.written);
}

void client_sockets::on_written(accepted_client& c, std::size_t bytes) {
  if (c.link.is_grpc())
    counters_.bytes_sent.add(bytes);
  if (c.unsent > config_.write_chunk_bytes / 2)
    return;
  if (c.link.wants_write() || is_finished(c) || may_have_gone(c)) {
    touch(c);
    rounds_.end_later();
  }
}

void client_sockets::on(const caf::io::connection_closed_msg& msg, time_point now, heard& out) {
  auto* c = clients_.find(msg.handle);
  if (c == nullptr)
    return;
  c->link.lost(out);
  handshakes_.lost(c->number);
  clients_.remove(*c);
  advance_handshakes(now, out);
  counters_.connections_open.set(clients_.size());
  rounds_.end_later();
}

void client_sockets::touch(accepted_client& c) {
  if (std::exchange(c.touched, true))
    return;
  touched_.push_back(c.number);
}

void client_sockets::pump_touched(time_point now, heard& out) {
  // A connection that has more to write is touched again, for the next round.
  for (auto number : std::exchange(touched_, {})) {
    auto* c = clients_.find(number);
    if (c == nullptr)
      continue;
    c->touched = false;
    pump(*c, now, out);
    switch_reading_later(*c);
    schedule(*c, now);
  }
}

void client_sockets::pump(accepted_client& c, time_point now, heard& out) {
  if (c.closing)
    return;
  if (c.unsent < config_.write_chunk_bytes && !c.tls_ended && c.link.wants_write()) {
    auto room = config_.write_chunk_bytes - c.unsent;
    if (real_ && c.unsent == 0 && c.link.buffered_bytes() > room)
      room = std::max(room, direct_write_bytes(static_cast<int>(c.handle.id())));
    send(c, now, [&](auto& buffer) {
      if (!c.encryption)
        return c.link.write(buffer, room, now, out);
      // The whole chunk at once, so that many small responses share one TLS record.
      to_encrypt_.clear();
      c.link.write(to_encrypt_, room, now, out);
      c.tls_ended = !c.encryption->encrypt({to_encrypt_.data(), to_encrypt_.size()}, buffer);
    });
  }
  if (c.unsent > 0 || !is_finished(c))
    return;
  if (c.encryption)
    send(c, now, [&](auto& buffer) { c.encryption->close(buffer); });
  if (c.unsent == 0)
    close(c, now);
}

void client_sockets::close(accepted_client& c, time_point now) {
  c.closing = true;
  c.closing_due = now + config_.linger_timeout;
  shut(c, SHUT_WR);
}

bool client_sockets::is_finished(const accepted_client& c) {
  return c.tls_ended || c.link.finished();
}

// A connection that is not read never ends.
bool client_sockets::wants_reading(const accepted_client& c) const {
  if (c.closing || c.tls_ended)
    return true;
  if (c.handshaking)
    return c.input_ended ? !handshakes_.is_working(c.number) : !handshakes_.wants_pause(c.number);
  return !c.input_ended && !c.link.wants_pause() && !c.link.finished();
}

// There is one place that asks CAF for it, once per round: see `edge_rounds`.
void client_sockets::switch_reading_later(accepted_client& c) {
  if (c.reading == wants_reading(c) || std::exchange(c.switching, true))
    return;
  switching_.push_back(c.number);
  rounds_.end_later();
}

void client_sockets::switch_reading() {
  for (auto number : std::exchange(switching_, {})) {
    auto* c = clients_.find(number);
    if (c == nullptr)
      continue;
    c->switching = false;
    if (c->reading == wants_reading(*c))
      continue;
    c->reading = !c->reading;
    if (c->reading)
      broker_.trigger(c->handle);
    else
      broker_.halt(c->handle);
  }
}

void client_sockets::shut(accepted_client& c, int how) {
  if (real_) {
    ::shutdown(static_cast<int>(c.handle.id()), how);
    return;
  }
  broker_.close(c.handle);
  caf::anon_send(caf::actor_cast<caf::actor>(&broker_), caf::io::connection_closed_msg{c.handle});
}

void client_sockets::cut(accepted_client& c) {
  if (!c.closing)
    counters_.connections_cut.add(1);
  c.closing = true;
  c.closing_due = time_point::max();
  if (real_) {
    // Reset instead of a farewell: the kernel too forgets the connection and what it holds for it.
    linger reset{.l_onoff = 1, .l_linger = 0};
    ::setsockopt(static_cast<int>(c.handle.id()), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
  }
  shut(c, SHUT_RDWR);
  switch_reading_later(c);
}

void client_sockets::cut(accepted_client& c, std::string_view cause) {
  if (!c.closing)
    shared().warnings.push_back(
      {client_warning::what::closed_connection, c.link.remote(), std::string{cause}});
  cut(c);
}

void client_sockets::cut_all() {
  clients_.for_each([this](accepted_client& c) { cut(c); });
}

std::size_t client_sockets::cut_idle(std::size_t count, time_point since) {
  std::vector<accepted_client*> idle;
  clients_.for_each([&](accepted_client& c) {
    const bool is_cut = c.closing && c.closing_due == time_point::max();
    if (!is_cut && c.link.open_calls() == 0 && c.last_progress <= since)
      idle.push_back(&c);
  });
  std::ranges::sort(idle, {}, &accepted_client::last_progress);
  idle.resize(std::min(count, idle.size()));
  for (auto* c : idle)
    cut(*c, "the connection is idle and the connection limit is reached");
  return idle.size();
}

// What is not read would not show that its client has gone, and may wait for an answer for ever.
void client_sockets::cut_hung_up(time_point now) {
  next_hang_up_check_ = now + config_.hang_up_interval;
  if (!real_)
    return;
  std::vector<int> sockets;
  std::vector<accepted_client*> unread;
  clients_.for_each([&](accepted_client& c) {
    if (c.reading)
      return;
    sockets.push_back(static_cast<int>(c.handle.id()));
    unread.push_back(&c);
  });
  for (auto place : hung_up(sockets))
    if (auto& c = *unread[place];
        is_broken(sockets[place]) || !(c.input_ended || c.link.survives_half_close()))
      cut(c);
}

// A client that has gone answers our next bytes with a reset, which a halted socket does not
// report. Such a client must leave the queue of a lock at once, so each tick looks for the reset.
bool client_sockets::may_have_gone(const accepted_client& c) const {
  return real_ && c.input_ended && !c.closing && c.unsent == 0 && !c.link.survives_half_close();
}

std::chrono::nanoseconds client_sockets::patience_with(const accepted_client& c) const {
  return c.link.buffered_bytes() > config_.small_stall_bytes ? config_.write_stall_timeout
                                                             : config_.small_stall_timeout;
}

// A place in the queue stays until its time comes, also if the connection is looked at before. So
// nothing is queued far ahead: who comes too early just looks again.
void client_sockets::schedule(accepted_client& c, time_point now) {
  constexpr std::chrono::minutes far{10};
  auto due = std::min(c.closing ? c.closing_due : c.link.next_check(), now + far);
  if (c.unsent > 0)
    due = std::min(due, c.last_progress + patience_with(c));
  if (may_have_gone(c))
    due = std::min(due, now + config_.tick / 2);
  clients_.check_at(c, due);
}

void client_sockets::tick(time_point now, heard& out) {
  if (next_hang_up_check_ <= now)
    cut_hung_up(now);
  handshakes_.tick(now);
  advance_handshakes(now, out);
  while (auto* c = clients_.next_due(now)) {
    check(*c, now, out);
    touch(*c);
  }
  evict_stalled(now, out);
  retry_reads(out);
  pump_touched(now, out);
}

time_point client_sockets::idle_until(time_point now) {
  // Handshakes, postponed reads and the output budget are polled.
  const auto& budget = *shared().output;
  if (draining_ || !handshakes_.empty() || !shared().postponed_reads.empty() || budget.used() > 0
      || budget.oversized() > 0)
    return now;
  return std::min(clients_.next_check(), next_hang_up_check_);
}

void client_sockets::evict_stalled(time_point now, heard& out) {
  const auto& budget = *shared().output;
  const auto shortage = shortages_.poll(budget);
  if (!shortage.regular && !shortage.oversized)
    return;
  std::vector<output_holder> holders;
  clients_.for_each(
    [&](accepted_client& c) { c.link.list_output(holders, c.unsent > 0 ? c.last_progress : now); });
  for (const auto& victim : choose_evictions(std::move(holders), budget, shortage, now)) {
    auto& c = *clients_.find(victim.connection);
    if (victim.stream != 0)
      c.link.evict(victim.stream, now, out);
    else
      cut(c, eviction_cause);
    touch(c);
  }
}

void client_sockets::retry_reads(heard& out) {
  sort_lightest_first(shared().postponed_reads, *shared().output);
  std::erase_if(shared().postponed_reads, [&](const postponed_read& read) {
    auto* c = clients_.find(read.connection);
    return c == nullptr || c->link.retry_read(read, out);
  });
}

void client_sockets::check(accepted_client& c, time_point now, heard& out) {
  // A reset would discard the end of the last response.
  if (c.closing_due <= now && real_
      && is_still_sending(static_cast<int>(c.handle.id()), config_.write_stall_timeout))
    c.closing_due = now + config_.linger_timeout;
  if (c.closing ? c.closing_due <= now
                : c.unsent > 0 && c.last_progress + patience_with(c) <= now) {
    cut(c, "write timed out: the client is not reading from its socket");
    return;
  }
  if (may_have_gone(c) && is_broken(static_cast<int>(c.handle.id())))
    return cut(c);
  if (!c.handshaking && !c.tls_ended)
    c.link.check(now, out);
  if (c.unsent == 0)
    shrink(c);
}

// Runs some time after the last write through CAF's buffer, because that write scheduled a check.
void client_sockets::shrink(accepted_client& c) {
  auto& buffer = broker_.wr_buf(c.handle);
  if (buffer.empty())
    std::vector<char>{}.swap(buffer);
}

void client_sockets::drain(time_point now) {
  draining_ = true;
  handshakes_.clear();
  clients_.for_each([&](accepted_client& c) {
    c.link.drain(now);
    touch(c);
  });
}

} // namespace troupe
