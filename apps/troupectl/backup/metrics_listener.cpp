#include "apps/troupectl/backup/metrics_listener.hpp"

#include "actors/net/port/tcp_socket.hpp"

#include <array>
#include <cerrno>
#include <fmt/format.h>
#include <list>
#include <poll.h>
#include <sys/socket.h>
#include <vector>

namespace troupe::ctl {

namespace {

constexpr std::size_t max_scrapes = 64;
constexpr std::size_t max_scrape_request_bytes = 16384;
constexpr std::chrono::milliseconds scrape_poll_interval{100};

struct pending_scrape {
  unique_socket socket;
  std::string request;
};

/// Reads what has arrived, and responds to a complete request. Returns whether to close.
bool serve_scrape(pending_scrape& scrape, const std::function<std::string()>& page) {
  std::array<char, max_scrape_request_bytes> buffer{};
  const auto count = ::recv(scrape.socket.get(), buffer.data(), buffer.size(), 0);
  if (count <= 0)
    return count == 0 || errno != EAGAIN;
  const auto& request = scrape.request.append(buffer.data(), static_cast<std::size_t>(count));
  if (request.find("\r\n\r\n") == request.npos)
    return request.size() > max_scrape_request_bytes;
  const bool found = request.starts_with("GET /metrics ") || request.starts_with("GET /metrics?");
  const auto body = found ? page() : "";
  const auto response = fmt::format("HTTP/1.1 {}\r\nContent-Type: text/plain; version=0.0.4\r\n"
                                    "Content-Length: {}\r\nConnection: close\r\n\r\n{}",
                                    found ? "200 OK" : "404 Not Found", body.size(), body);
  // A page of a few KiB fits the socket's buffer.
  ::send(scrape.socket.get(), response.data(), response.size(), MSG_NOSIGNAL);
  return true;
}

} // namespace

std::jthread listen_for_scrapes(const host_and_port& address, std::function<std::string()> page) {
  return std::jthread{[listener = listen_tcp(address, {.backlog = max_scrapes}),
                       page = std::move(page)](const std::stop_token& stop) {
    std::list<pending_scrape> scrapes;
    while (!stop.stop_requested()) {
      std::vector<pollfd> sockets{{.fd = listener.get(), .events = POLLIN}};
      for (const auto& scrape : scrapes)
        sockets.push_back({.fd = scrape.socket.get(), .events = POLLIN});
      ::poll(sockets.data(), sockets.size(), scrape_poll_interval.count());
      unique_socket accepted{
        ::accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK)};
      if (accepted)
        scrapes.push_back({std::move(accepted), {}});
      else if (errno != EAGAIN) // such as too many open files
        std::this_thread::sleep_for(scrape_poll_interval);
      scrapes.remove_if([&](pending_scrape& scrape) { return serve_scrape(scrape, page); });
      if (scrapes.size() > max_scrapes)
        scrapes.pop_front();
    }
  }};
}

} // namespace troupe::ctl
