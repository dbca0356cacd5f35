#include "actors/client/transport/grpc_socket.hpp"

#include "actors/client/dial/dialing.hpp"

#include <algorithm>
#include <array>
#include <sys/socket.h>

namespace troupe::clients {

grpc_socket::grpc_socket(std::shared_ptr<io_loop> loop, grpc_socket_config config,
                         event_handler on_events)
    : loop_{std::move(loop)}, config_{std::move(config)}, on_events_{std::move(on_events)},
      session_{config_.to, config_.options} {}

grpc_socket::~grpc_socket() {
  if (dialing_.joinable()) {
    config_.dialer->cancel();
    dialing_.join();
  }
}

event_loop::task grpc_socket::task_for(auto step) {
  return [weak = weak_from_this(), step] {
    if (const auto self = weak.lock()) {
      step();
      self->advance();
    }
  };
}

void grpc_socket::connect() try {
  if (config_.proxy && !config_.proxy->problem.empty())
    return session().close(config_.proxy->problem);
  if (config_.proxy)
    tunnel_.emplace(*config_.proxy, config_.to);
  dialing_ = std::thread{[this] {
    std::string problem;
    auto opened = config_.dialer->dial(problem);
    auto socket =
      std::make_shared<unique_socket>(opened ? std::move(opened->socket) : unique_socket{});
    loop_->post(task_for([=, this] { on_dialed(std::move(*socket), problem); }));
  }};
} catch (const std::system_error& failure) {
  session().close(config_.to.name() + ": cannot start a thread to connect: " + failure.what());
}

grpc_session& grpc_socket::session() {
  if (!std::exchange(is_advance_posted_, true))
    loop_->post(task_for([this] { is_advance_posted_ = false; }));
  return session_;
}

void grpc_socket::on_dialed(unique_socket socket, const std::string& problem) {
  using namespace std::chrono_literals;
  dialing_.join();
  socket_ = std::move(socket);
  if (!socket_)
    return close(dial::dial_error(problem));
  if (!tunnel_)
    return session_.on_connected(loop_->now());
  unsent_ = tunnel_request_ = tunnel_->request();
  schedule_tick(loop_->now()
                + std::clamp<std::chrono::nanoseconds>(config_.options.dial_timeout, 1s, 30s));
}

void grpc_socket::receive() try {
  std::array<char, 128 << 10> buffer; // NOLINT(cppcoreguidelines-pro-type-member-init)
  const auto count = ::recv(socket_.get(), buffer.data(), buffer.size(), 0);
  if (count < 0 && (errno == EAGAIN || errno == EINTR))
    return;
  if (count <= 0)
    return tunnel_ ? close("it closed the connection") : session_.on_disconnected();
  last_received_ = loop_->now();
  std::string_view bytes{buffer.data(), static_cast<std::size_t>(count)};
  if (tunnel_ && tunnel_->receive(bytes)) {
    tunnel_.reset();
    session_.on_connected(last_received_);
  }
  if (!tunnel_ && !bytes.empty())
    session_.receive(bytes, last_received_);
} catch (const std::runtime_error& refusal) {
  session_.close(refusal.what());
}

void grpc_socket::close(const std::string& reason) {
  session_.close(tunnel_ ? tunnel_->error(reason) : reason);
}

void grpc_socket::advance() {
  if (socket_)
    send();
  if (session_.closed()) {
    socket_watch_.reset();
    socket_ = {};
  } else if (socket_ && (!socket_watch_ || waits_for_room_ == unsent_.empty())) {
    waits_for_room_ = !unsent_.empty();
    socket_watch_ =
      loop_->watch_socket(socket_.get(), waits_for_room_, task_for([this] { receive(); }));
  }
  schedule_tick(session_.next_tick());
  if (auto events = session_.take_events(); !events.empty())
    on_events_(std::move(events));
}

// `receive` reports an error of the socket.
void grpc_socket::send() {
  const auto now = loop_->now();
  while (!unsent_.empty() || !(unsent_ = session_.send(now)).empty()) {
    const auto count = ::send(socket_.get(), unsent_.data(), unsent_.size(), MSG_NOSIGNAL);
    unsent_.remove_prefix(std::max<ssize_t>(count, 0));
    if (!unsent_.empty())
      return;
  }
}

void grpc_socket::schedule_tick(time_point due) {
  if (due >= tick_due_)
    return;
  tick_due_ = due;
  tick_ = loop_->start_timer(due, task_for([this] {
                               tick_due_ = time_point::max();
                               if (tunnel_)
                                 close("CONNECT timed out");
                               session_.tick(loop_->now());
                             }));
}

} // namespace troupe::clients
