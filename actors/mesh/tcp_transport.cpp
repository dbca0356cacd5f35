#include "actors/mesh/tcp_transport.hpp"

#include "actors/mesh/framed_connection.hpp"
#include "actors/net/dialer.hpp"
#include "actors/peer/acceptor.hpp"
#include "actors/runtime/monotonic_clock.hpp"

#include <algorithm>
#include <atomic>
#include <caf/send.hpp>
#include <future>
#include <list>
#include <map>
#include <mutex>
#include <poll.h>
#include <stdexcept>
#include <sys/eventfd.h>
#include <system_error>
#include <thread>
#include <troupe/error.hpp>
#include <utility>
#include <vector>

namespace troupe::meshes {

namespace {

/// Further incoming connections are closed.
constexpr std::size_t max_links = 4096;
/// For the fields around a payload, which include a name and an id.
constexpr std::size_t frame_overhead_bytes = 4096;
/// For a handshake, and for data that the other machine does not acknowledge.
constexpr std::chrono::seconds link_timeout{5};

host_and_port parse_address(const std::string& option, const std::string& text) {
  const auto parts = split_host_port(text);
  const auto port = parts ? parse_port(parts->port) : std::nullopt;
  if (!parts || !port || !parts->has_valid_host())
    throw std::invalid_argument{"mesh_options::" + option + " must be HOST:PORT, not '" + text
                                + "'"};
  return {std::string{parts->host}, *port};
}

host_and_port parse_listen_address(const std::string& text) {
  auto address = parse_address("listen", text);
  if (!is_wildcard(address.host) && !is_ip_literal(address.host))
    throw std::invalid_argument{"mesh_options::listen needs an IP address, such as 127.0.0.1, not '"
                                + address.host + "'; a host name belongs in advertise"};
  return address;
}

bool is_on_this_machine(const std::string& ip) {
  std::string unused;
  return std::ranges::any_of(peer::look_up({ip, 0}, unused), [](const auto& address) {
    const unique_socket probe{socket(address.bytes.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0)};
    return bind(probe.get(), reinterpret_cast<const sockaddr*>(&address.bytes), address.size) == 0
           || errno != EADDRNOTAVAIL;
  });
}

class tcp_transport final : public transport {
public:
  explicit tcp_transport(const mesh_options& options)
      : options_{options},
        tls_{options.tls ? std::make_shared<tls::tls_context>(*options.tls) : nullptr},
        acceptor_{{.listen = {{parse_listen_address(options.listen), tls_ != nullptr}},
                   .deadline = link_timeout},
                  clock_,
                  tls_,
                  std::make_shared<peer::waiting_room>(peer::waiting_room::limits{})} {
    if (!wakeup_)
      throw std::system_error{errno, std::generic_category(), "eventfd"};
    const auto& bound = acceptor_.addresses().front().where;
    advertised_ = options.advertise.empty() ? bound : parse_address("advertise", options.advertise);
    if (advertised_.port == 0)
      advertised_.port = bound.port;
    if (is_wildcard(advertised_.host))
      throw std::invalid_argument{"other processes cannot connect to " + to_string(advertised_)
                                  + "; set mesh_options::advertise"};
    const bool authenticates = tls_ && options.tls->client_certificates && !options.tls->ca.empty();
    if (!authenticates && !is_loopback(bound.host) && !options.allow_unauthenticated)
      throw std::invalid_argument{"any program that reaches " + options.listen
                                  + " could send to the actors; set mesh_options::tls with a CA "
                                    "and client certificates, or allow_unauthenticated"};
  }

  ~tcp_transport() override {
    acceptor_.stop();
    if (announces_close_) {
      frame closing;
      closing.set_kind(frame::CLOSING);
      const std::scoped_lock lock{mutex_};
      for (const auto& [id, each] : links_)
        if (each.address.empty() && !each.has_dropped)
          each.connection->send(closing);
    }
    flush();
    for (const auto& attempt : dials_)
      attempt.with->cancel();
    dials_.clear();
    reader_.request_stop();
    wake();
  }

  tcp_transport(const tcp_transport&) = delete;
  tcp_transport& operator=(const tcp_transport&) = delete;

  void start(transport_sink sink) override {
    sink_ = std::move(sink);
    reader_ = std::jthread{[this](const std::stop_token& stop) {
      while (!stop.stop_requested())
        poll_links();
    }};
    acceptor_.start([this](peer::arrival arrived) { add(std::move(arrived.from), {}); });
  }

  std::string address() const override {
    return to_string(advertised_);
  }

  void connect(const std::string& address) override try {
    dials_.remove_if([](const dial_attempt& attempt) {
      return attempt.done.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
    });
    const auto with = std::make_shared<peer::dialer>(
      std::vector<peer::endpoint>{{parse_address("advertise", address), tls_ != nullptr}},
      peer::dialer::options{.patience = std::chrono::seconds{2}, .silence = link_timeout}, clock_,
      tls_);
    dials_.push_back({with, std::async(std::launch::async, [=, this] { dial(*with, address); })});
  } catch (const std::exception& error) {
    caf::anon_send(sink_, link_changed{address, {}, error.what()});
  }

  bool is_reachable_from(const std::string& address) const override {
    const std::scoped_lock lock{mutex_};
    return !is_loopback(advertised_.host) || std::ranges::all_of(links_, [&](const auto& entry) {
      return entry.second.address != address || is_on_this_machine(entry.second.other_ip);
    });
  }

  bool is_address_unique() const override {
    return !is_loopback(advertised_.host);
  }

  bool send(link_id id, const frame& content, const tuple_type* payload) override {
    const std::scoped_lock lock{mutex_};
    const auto found = links_.find(id);
    // A full link still has room for the errors that say so.
    const auto share = payload != nullptr ? 1U : 2U;
    if (found == links_.end())
      return false;
    if (found->second.connection->backlog() / share > options_.max_buffered_bytes) {
      found->second.has_dropped = true;
      return false;
    }
    found->second.connection->send(content);
    return true;
  }

  void flush() override {
    const std::scoped_lock lock{mutex_};
    for (const auto& [id, each] : links_)
      each.connection->send_batch();
  }

  void announce_close() override {
    announces_close_ = true;
  }

  bool is_flushed() const override {
    const std::scoped_lock lock{mutex_};
    return std::ranges::all_of(
      links_, [](const auto& entry) { return entry.second.connection->backlog() == 0; });
  }

private:
  struct link {
    link_id id;
    std::string other_ip;
    std::unique_ptr<framed_connection> connection;
    /// Empty for an incoming connection.
    std::string address;
    bool is_new = true;
    bool has_dropped = false;
  };

  struct dial_attempt {
    std::shared_ptr<peer::dialer> with;
    /// Its destructor joins the thread.
    std::future<void> done;
  };

  void wake() const {
    eventfd_write(wakeup_.get(), 1);
  }

  void dial(peer::dialer& with, const std::string& address) {
    std::string failure;
    try {
      if (auto opened = with.dial(failure))
        return add(std::move(*opened), address);
    } catch (const std::exception& error) {
      failure = error.what();
    }
    caf::anon_send(sink_, link_changed{address, {}, failure});
  }

  void add(peer::connection opened, const std::string& address) {
    const std::scoped_lock lock{mutex_};
    if (address.empty() && links_.size() >= max_links)
      return;
    const link_id id{++last_link_};
    links_[id] = {
      id, opened.other_end.host,
      std::make_unique<framed_connection>(
        std::move(opened), options_.max_message_bytes + frame_overhead_bytes, [this] { wake(); }),
      address};
    wake();
  }

  void poll_links() {
    // Reading pauses while the router is behind.
    const bool reads = *unhandled_bytes_ <= options_.max_buffered_bytes;
    std::vector<link*> polled;
    std::vector<pollfd> events;
    {
      const std::scoped_lock lock{mutex_};
      for (auto& [id, each] : links_) {
        // A new link is served at once, because TLS may hold its greeting already.
        const bool writes = each.is_new || each.connection->backlog() > 0;
        polled.push_back(&each);
        events.push_back({each.connection->descriptor(),
                          static_cast<short>((reads ? POLLIN : 0) | (writes ? POLLOUT : 0)), 0});
      }
    }
    events.push_back({wakeup_.get(), POLLIN, 0});
    poll(events.data(), events.size(), reads ? -1 : 10);
    if (eventfd_t count = 0; events.back().revents != 0)
      eventfd_read(wakeup_.get(), &count);
    for (std::size_t i = 0; i < polled.size(); ++i) {
      if ((events[i].revents & POLLOUT) != 0)
        polled[i]->connection->flush();
      if (std::exchange(polled[i]->is_new, false) || (events[i].revents & ~POLLOUT) != 0)
        receive(*polled[i]);
    }
  }

  void receive(const link& from) {
    const auto id = from.id;
    const bool was_greeted = from.connection->is_greeted();
    const auto failure = from.connection->receive([this, id](frame content, std::size_t size) {
      const auto bytes = size + sizeof(frame);
      *unhandled_bytes_ += bytes;
      const auto release = [bytes, unhandled = unhandled_bytes_](const frame* handled) {
        delete handled;
        *unhandled -= bytes;
      };
      caf::anon_send(sink_, frame_received{id, {new frame{std::move(content)}, release}});
    });
    if (!from.address.empty() && (failure || was_greeted != from.connection->is_greeted()))
      caf::anon_send(sink_, link_changed{from.address, id, failure});
    if (failure) {
      const std::scoped_lock lock{mutex_};
      links_.erase(id);
    }
  }

  const mesh_options options_;
  const std::shared_ptr<const clock> clock_ = std::make_shared<monotonic_clock>();
  const std::shared_ptr<tls::tls_context> tls_;
  peer::acceptor acceptor_;
  const unique_socket wakeup_{eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
  host_and_port advertised_;
  transport_sink sink_;
  /// Of the frames in the router's mailbox.
  const std::shared_ptr<std::atomic<std::size_t>> unhandled_bytes_ =
    std::make_shared<std::atomic<std::size_t>>();
  std::list<dial_attempt> dials_;
  bool announces_close_ = false;

  /// Guards the next two members. Only `reader_` removes links.
  mutable std::mutex mutex_;
  std::map<link_id, link> links_;
  std::uint64_t last_link_ = 0;

  std::jthread reader_;
};

} // namespace

std::unique_ptr<transport> make_tcp_transport(const mesh_options& options) try {
  return std::make_unique<tcp_transport>(options);
} catch (const std::exception& error) {
  throw kv::error{kv::error_code::invalid_argument,
                  std::string{"cannot join the mesh: "} + error.what()};
}

} // namespace troupe::meshes
