#include "actors/client/transport/grpc_broker.hpp"

#include "actors/client/dial/dialing.hpp"
#include "actors/net/connector.hpp"
#include "actors/runtime/caf_logger.hpp"
#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/resources/thread_name.hpp"
#include "actors/scheduler/port_system_config.hpp"
#include "storage/fs/standard_streams.hpp"

#include <algorithm>
#include <caf/actor_system.hpp>
#include <caf/io/typed_broker.hpp>
#include <caf/send.hpp>
#include <mutex>
#include <sys/socket.h>

namespace troupe::clients {

namespace {

class grpc_broker_actor final : public grpc_broker::broker_base {
public:
  grpc_broker_actor(caf::actor_config& actor, grpc_broker_config config)
      : grpc_broker::broker_base{actor}, config_{std::move(config)},
        session_{std::make_unique<grpc_session>(config_.to, config_.options)} {}

  behavior_type make_behavior() override {
    set_exception_handler(failure_of);
    set_exit_handler([this](const caf::exit_msg&) { exit_in_next_round(); });
    connect();
    return {
      [this](grpc_commands& commands) {
        for (auto& command : commands.all)
          execute(command);
        advance();
      },
      [this](const grpc_tick& tick) {
        if (tick.due != tick_due_)
          return;
        tick_due_ = time_point::max();
        if (tunnel_)
          session_->close(tunnel_->error("CONNECT timed out"));
        session_->tick(now());
        advance();
      },
      [this](const caf::io::new_data_msg& data) {
        std::string_view bytes{data.buf.data(), data.buf.size()};
        if (tunnel_)
          continue_tunnel(bytes);
        if (!tunnel_ && !bytes.empty())
          session_->receive(bytes, now());
        advance();
      },
      [this](const caf::io::data_transferred_msg& progress) {
        socket_full_ = progress.remaining > 0;
        advance();
      },
      [this](const caf::io::connection_closed_msg&) {
        if (tunnel_)
          session_->close(tunnel_->error("it closed the connection"));
        session_->on_disconnected();
        shut_down_socket();
        advance();
      },
    };
  }

  void on_exit() override {
    if (connector_)
      config_.dialer->cancel();
    stop_connector();
    shut_down_socket();
    // A pending tick keeps this object alive.
    session_.reset();
    const auto config = std::exchange(config_, {});
    const auto reason = config.to.name() + ": the client is out of memory or threads";
    // After an exit message, the owner no longer listens.
    config.on_events({{.what = grpc_event::kind::unusable,
                       .cause = session_end::lost,
                       .status = std::make_shared<call_status>(unreachable(reason))}});
  }

private:
  static time_point now() {
    return std::chrono::steady_clock::now();
  }

  /// CAF leaks a socket that is added and closed in one round of its multiplexer.
  void exit_in_next_round() {
    if (std::exchange(exiting_, true))
      return quit();
    backend().post([self = caf::strong_actor_ptr{ctrl()}] {
      caf::anon_send_exit(self, caf::exit_reason::user_shutdown);
    });
  }

  void connect() {
    if (config_.proxy && !config_.proxy->problem.empty()) {
      session_->close(config_.proxy->problem);
      return advance();
    }
    if (config_.proxy)
      tunnel_.emplace(*config_.proxy, config_.to);
    connector_ = system().spawn<caf::detached>(peer::connector_behavior, config_.dialer);
    request(connector_, caf::infinite, peer::dial{})
      .then([this](const peer::dialed& result) { on_dialed(result); },
            [this](const caf::error& error) {
              on_dialed({.why = config_.to.name() + ": " + system().render(error)});
            });
  }

  void on_dialed(const peer::dialed& result) {
    stop_connector();
    if (exiting_)
      return;
    if (result.opened == nullptr) {
      const auto error = dial::dial_error(result.why);
      session_->close(tunnel_ ? tunnel_->error(error) : error);
    } else {
      socket_ = result.opened->socket.release();
      handle_ = add_scribe(socket_);
      ack_writes(handle_, true);
      configure_read(handle_, caf::io::receive_policy::at_most(64 << 10));
      if (tunnel_)
        start_tunnel();
      else
        session_->on_connected(now());
    }
    advance();
  }

  void start_tunnel() {
    using namespace std::chrono_literals;
    const auto request = tunnel_->request();
    write(handle_, request.size(), request.data());
    flush(handle_);
    schedule_tick(now()
                  + std::clamp<std::chrono::nanoseconds>(config_.options.dial_timeout, 1s, 30s));
  }

  void continue_tunnel(std::string_view& bytes) try {
    if (session_->closed() || !tunnel_->receive(bytes))
      return;
    tunnel_.reset();
    session_->on_connected(now());
  } catch (const std::runtime_error& error) {
    session_->close(error.what());
  }

  void stop_connector() {
    if (connector_)
      caf::anon_send_exit(std::exchange(connector_, nullptr), caf::exit_reason::user_shutdown);
  }

  /// CAF then sees the end of the socket and closes it. By itself it would wait for a server that
  /// does not read.
  void shut_down_socket() {
    if (socket_ >= 0)
      ::shutdown(std::exchange(socket_, -1), SHUT_RDWR);
  }

  void execute(grpc_command& command) {
    using kind = grpc_command::kind;
    switch (command.what) {
    case kind::call:
      return session_->call(command.call, std::move(command.headers), std::move(command.message));
    case kind::open:
      return session_->open(command.call, std::move(command.headers));
    case kind::write:
      return session_->write(command.call, std::move(command.message));
    case kind::close_writes:
      return session_->close_writes(command.call);
    case kind::acknowledge:
      return session_->acknowledge(command.call, command.bytes);
    case kind::cancel:
      return session_->cancel(command.call);
    }
  }

  /// Writes to the socket directly, which saves a poll. CAF gets what a full socket leaves over,
  /// and reports an error.
  void send_output() {
    while (socket_ >= 0 && !socket_full_) {
      auto bytes = session_->send(now());
      if (bytes.empty())
        return;
      bytes.remove_prefix(
        std::max<ssize_t>(::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL), 0));
      socket_full_ = !bytes.empty();
      if (socket_full_) {
        write(handle_, bytes.size(), bytes.data());
        flush(handle_);
      }
    }
  }

  /// Carries out what the session has decided.
  void advance() {
    send_output();
    if (session_->closed())
      shut_down_socket();
    if (auto events = session_->take_events(); !events.empty())
      config_.on_events(std::move(events));
    schedule_tick(session_->next_tick());
  }

  void schedule_tick(time_point due) {
    if (due < tick_due_) {
      tick_due_ = due;
      // CAF does not close a broker's mailbox, where a late tick would keep its sender alive.
      // The member function of this name sets a sender.
      caf::delayed_anon_send(grpc_broker{this}, std::max(due - now(), time_point::duration{}),
                             grpc_tick{due});
    }
  }

  grpc_broker_config config_;
  std::unique_ptr<grpc_session> session_;
  /// Set while dialing.
  peer::connector_actor connector_;
  /// Set until a proxy has opened the tunnel. The session starts afterwards.
  std::optional<dial::proxy_handshake> tunnel_;
  caf::io::connection_handle handle_;
  /// Belongs to `handle_`. -1 unless it is connected.
  int socket_ = -1;
  bool socket_full_ = false;
  bool exiting_ = false;
  time_point tick_due_ = time_point::max();
};

struct client_io_config : port_system_config {
  client_io_config() {
    set("middleman.attach-utility-actors", true);
    set("middleman.max-consecutive-reads", std::size_t{1});
  }
};

} // namespace

std::shared_ptr<caf::actor_system> client_io_system() {
  struct parts {
    client_io_config config;
    caf::actor_system system{config};
  };

  static std::mutex mutex;
  static auto& current = *new std::weak_ptr<parts>; // a client may outlive static objects
  const std::lock_guard lock{mutex};
  auto running = current.lock();
  if (running == nullptr) {
    reserve_standard_streams();
    current = running = std::make_shared<parts>();
    running->system.middleman().backend().post([] { name_this_thread("troupe-grpc"); });
    release_caf_logger();
  }
  return {running, &running->system};
}

grpc_broker spawn_grpc_broker(caf::actor_system& system, grpc_broker_config config) {
  caf::actor_config actor{&system.middleman().backend()};
  auto broker =
    system.spawn_class<grpc_broker_actor, caf::no_spawn_options>(actor, std::move(config));
  release_caf_logger();
  return broker;
}

} // namespace troupe::clients
