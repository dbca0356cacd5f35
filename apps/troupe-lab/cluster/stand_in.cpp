#include "apps/troupe-lab/cluster/stand_in.hpp"

#include "actors/net/port/unix_socket.hpp"
#include "apps/troupe-lab/cluster/stream_listener.hpp"
#include "apps/troupe/flags/help.hpp"
#include "apps/troupe/options/server_options.hpp"
#include "apps/troupe/tcp_tunnel.hpp"
#include "messages/version.hpp"

#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/signal_set.hpp>
#include <charconv>
#include <csignal>
#include <deque>
#include <fcntl.h>
#include <fmt/format.h>
#include <iomanip>
#include <set>
#include <sstream>
#include <sys/prctl.h>

namespace troupe::lab_cluster {

namespace {

using local_protocol = boost::asio::local::stream_protocol;

/// Calls `use` with an address of the lab's socket. The directory's own path may be too long for
/// one.
void with_lab_address(const std::string& lab_directory,
                      const std::function<void(const local_protocol::endpoint&)>& use) {
  const unique_socket directory{::open(lab_directory.c_str(), O_PATH | O_CLOEXEC)};
  if (!directory)
    throw std::system_error{errno, std::generic_category(), "troupe-lab cluster has ended"};
  use(fmt::format("/proc/self/fd/{}/socket", directory.get()));
}

/// Returns the port to forward to.
std::uint16_t ask_for_cluster(local_protocol::socket& lab, std::span<const std::string> arguments) {
  std::ostringstream request;
  request << std::filesystem::current_path();
  for (const auto& each : arguments)
    request << std::quoted("") << std::quoted(each);
  for (const auto& [name, value] : options::process_environment())
    request << std::quoted(name) << std::quoted(value);
  boost::asio::write(lab, boost::asio::buffer(request.str() + '\0'));
  std::string response;
  boost::asio::read_until(lab, boost::asio::dynamic_buffer(response), '\0');
  response.pop_back();
  std::uint16_t port = 0;
  if (std::from_chars(response.data(), response.data() + response.size(), port).ec != std::errc{})
    throw std::runtime_error{response};
  return port;
}

/// Returns the signal that has ended it, or 0.
int forward_clients(const node_config& config, const std::string& lab_directory,
                    std::span<const std::string> arguments) {
  boost::asio::io_context io;
  std::deque<stream_listener> listeners;
  std::vector<socket_file> files;
  std::set<std::string> addresses;
  for (const auto* all :
       {&config.listen_client, &config.listen_client_http, &config.listen_metrics})
    for (const auto& each : *all) {
      if (!each.unix_path.empty() && addresses.insert(each.unix_path).second) {
        auto opened = listen_unix(each.unix_path, SOMAXCONN);
        files.push_back(std::move(opened.file));
        listeners.emplace_back(io, std::move(opened.socket));
      } else if (each.unix_path.empty()
                 && !addresses.contains(fmt::format("{}:{}", each.host, each.port))) {
        listeners.emplace_back(io, listen_tcp({each.host, each.port}, {.backlog = SOMAXCONN}));
        addresses.insert(fmt::format("{}:{}", each.host, listeners.back().port()));
      }
    }
  local_protocol::socket lab{io};
  with_lab_address(lab_directory, [&](const auto& address) { lab.connect(address); });
  const auto port = ask_for_cluster(lab, arguments);
  for (auto& listener : listeners)
    listener.accept([&](stream_listener::socket client) {
      boost::asio::ip::tcp::socket server{io};
      if (boost::system::error_code error;
          !server.connect({boost::asio::ip::address_v4::loopback(), port}, error))
        std::make_shared<tcp_tunnel>(std::move(client), std::move(server))->start();
    });
  int ending_signal = 0;
  boost::asio::signal_set signals{io, SIGINT, SIGTERM};
  signals.async_wait([&](boost::system::error_code, int number) {
    ending_signal = number;
    io.stop();
  });
  lab.async_wait(local_protocol::socket::wait_read, [&](boost::system::error_code) { io.stop(); });
  // Test suites wait for these lines of etcd's.
  log::info("ready to serve client requests");
  for (const auto& address : addresses)
    log::info(config.client_tls
                ? "serving client traffic securely"
                : "serving client traffic insecurely; this is strongly discouraged!",
              {{"address", address}});
  io.run();
  return ending_signal;
}

} // namespace

unique_socket listen_for_stand_ins(const std::string& lab_directory) {
  unique_socket listening{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
  with_lab_address(lab_directory, [&](const local_protocol::endpoint& address) {
    if (::bind(listening.get(), address.data(), address.size()) != 0
        || ::listen(listening.get(), SOMAXCONN) != 0)
      throw std::system_error{errno, std::generic_category(), "cannot listen in " + lab_directory};
  });
  return listening;
}

int run_stand_in(const std::string& lab_directory, std::span<const std::string> arguments) try {
  ::prctl(PR_SET_NAME, "etcd");
  std::signal(SIGPIPE, SIG_IGN);
  auto command = options::read_command(arguments, options::process_environment());
  if (command.wanted != options::action::run) {
    fmt::print("{}", command.wanted == options::action::show_version
                       ? fmt::format("etcd Version: {}\n", etcd_version)
                       : options::help_text());
    return 0;
  }
  if (auto& shape = command.server.log.shape; shape == log::format::automatic)
    shape = log::format::json;
  log::configure(command.server.log);
  const int ending_signal = forward_clients(command.server.node, lab_directory, arguments);
  if (ending_signal == 0)
    throw std::runtime_error{"troupe-lab cluster has ended"};
  // As etcd does.
  std::signal(ending_signal, SIG_DFL);
  std::raise(ending_signal);
  return 1;
} catch (const std::exception& error) {
  fmt::print(stderr, "etcd (troupe-lab): {}\n", error.what());
  const auto* bad_option = dynamic_cast<const options::option_error*>(&error);
  return bad_option != nullptr ? bad_option->exit_code : 1;
}

} // namespace troupe::lab_cluster
