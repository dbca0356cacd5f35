#pragma once

#include "apps/troupe-bench/transport/login.hpp"

#include <deque>
#include <functional>
#include <memory>

namespace troupe::bench {

/// Something that starts work when its time has come.
class job {
public:
  virtual ~job() = default;

  /// Called at every turn of the loop. @returns when it must be called again at the latest.
  virtual instant step(instant now) = 0;
};

/// One thread's connections and jobs: reads what has arrived, lets the jobs start what is due,
/// sends all of it, waits.
class event_loop {
public:
  /// Takes the credentials from `chosen`, and its timeout as the time of silence: how long finish()
  /// waits while nothing arrives.
  /// @throws dial::bad_tls_file
  explicit event_loop(const settings& chosen);
  ~event_loop();
  event_loop(const event_loop&) = delete;
  event_loop& operator=(const event_loop&) = delete;

  /// Connects and waits for the handshakes. The connection lives until close().
  /// `stream_window`: bytes that the server may send on a stream ahead of us.
  connection& connect(const endpoint& to, std::int32_t stream_window);

  /// Takes a socket that may still be connecting, and does not wait.
  connection& adopt(unique_socket socket, const endpoint& to, std::int32_t stream_window,
                    login& user, connection::on_loss policy);

  /// Ends the streams of `which` and destroys it. Must not be called by a stream_listener.
  void close(connection& which);

  /// Gets a new token for all connections and waits for it. Does nothing without --user.
  /// @throws run_failed
  void log_in(connection& over);

  /// `which` must live until it is removed or the loop runs no more.
  void add(job& which);
  void remove(job& which);

  using condition = std::function<bool()>;

  /// Runs until `done`. @throws run_failed if nothing arrives for the time of silence.
  void finish(const condition& done, const std::string& waiting_for);
  /// Runs until `done` or `deadline`. @returns whether it is done.
  bool run_until(const condition& done, instant deadline);
  void run_for(nanoseconds time);

private:
  /// @returns when a job wants to be called again.
  instant start_due();
  void wait(instant deadline);
  void handle(connection& ready, std::uint32_t events);
  void flush_all();

  nanoseconds silence_;
  std::shared_ptr<const dial::tls_credentials> tls_; // set if an endpoint uses TLS
  login login_;
  int poller_ = -1;
  int timer_ = -1;
  instant armed_; // what the timer is set to
  instant last_arrival_;
  std::vector<connection*> to_flush_, flushing_;
  std::vector<std::unique_ptr<connection>> connections_;
  /// The epoll events of connections that have received nothing yet, a few for each. They run the
  /// costly steps of TLS, so each turn takes only some, after the established connections.
  std::deque<std::pair<connection*, std::uint32_t>> handshakes_;
  std::vector<job*> jobs_;
};

} // namespace troupe::bench
