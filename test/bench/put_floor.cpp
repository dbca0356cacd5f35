// Measures the least that a durable put costs on this machine: one thread per member, no HTTP/2 and
// no store. A member reads a request, overwrites one block of a zero-filled file with direct,
// synchronous I/O, and responds. The leader first sends the request to its followers, and responds
// once a majority has written it. Prints a sample for compare_etcd as JSON.

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <span>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>
#include <vector>

namespace {

constexpr long request_bytes = 320;
constexpr long block_bytes = 4096;
constexpr long log_bytes = 4096 * block_bytes;

alignas(block_bytes) std::array<char, log_bytes> buffer;

void require(bool condition, const char* action) {
  if (!condition) {
    std::perror(action);
    std::exit(1);
  }
}

struct connection {
  int client = -1;
  int server = -1;
};

connection connect_on_loopback() {
  sockaddr_in address{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
  auto* generic = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof address;
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  require(bind(listener, generic, size) == 0 && listen(listener, 1) == 0
            && getsockname(listener, generic, &size) == 0,
          "cannot listen on loopback");
  connection result{.client = socket(AF_INET, SOCK_STREAM, 0)};
  require(connect(result.client, generic, size) == 0, "cannot connect on loopback");
  result.server = accept(listener, nullptr, nullptr);
  const int on = 1;
  for (const int end : {result.client, result.server})
    setsockopt(end, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  close(listener);
  return result;
}

[[noreturn]] void serve(int log, int requests, std::span<const connection> followers) {
  std::vector<pollfd> sockets;
  for (const auto& follower : followers)
    sockets.push_back({.fd = follower.client, .events = POLLIN});
  // A follower acknowledges each request with one byte.
  std::vector<long> acknowledged(followers.size());
  for (long n = 1; recv(requests, buffer.data(), request_bytes, MSG_WAITALL) > 0; ++n) {
    for (const auto& follower : followers)
      send(follower.client, buffer.data(), request_bytes, 0);
    require(pwrite(log, buffer.data(), block_bytes, n * block_bytes % log_bytes) == block_bytes,
            "cannot write the log");
    while (std::ranges::count(acknowledged, n) < (std::ssize(followers) + 1) / 2) {
      poll(sockets.data(), sockets.size(), -1);
      for (std::size_t i = 0; i < sockets.size(); ++i)
        if (sockets[i].revents != 0)
          acknowledged[i] += recv(sockets[i].fd, buffer.data(), block_bytes, 0);
    }
    send(requests, buffer.data(), 1, MSG_NOSIGNAL);
  }
  for (const auto& follower : followers)
    shutdown(follower.client, SHUT_WR);
  _exit(0);
}

double to_us(const timeval& time) {
  return (static_cast<double>(time.tv_sec) * 1e6) + static_cast<double>(time.tv_usec);
}

} // namespace

int main(int argc, char** argv) {
  const long members = argc == 4 ? std::strtol(argv[2], nullptr, 10) : 0;
  const std::chrono::duration<double> duration{argc == 4 ? std::strtod(argv[3], nullptr) : 0};
  if (members < 1 || members > 9 || !(duration.count() > 0)) {
    std::fputs("usage: put_floor DIRECTORY MEMBERS SECONDS\n", stderr);
    return 2;
  }
  // The first is the client's to the leader; the others are the leader's to its followers.
  std::vector<connection> connections(members);
  std::ranges::generate(connections, connect_on_loopback);
  for (long i = 0; i < members; ++i) {
    const int log = open(argv[1], O_TMPFILE | O_WRONLY | O_DIRECT | O_DSYNC, 0600);
    require(log >= 0 && pwrite(log, buffer.data(), log_bytes, 0) == log_bytes,
            "cannot create a log with direct I/O");
    const auto child = fork();
    require(child >= 0, "cannot start a member");
    if (child == 0) {
      prctl(PR_SET_PDEATHSIG, SIGKILL);
      serve(log, connections[i].server, std::span{connections}.last(i == 0 ? members - 1 : 0));
    }
    close(connections[i].server);
  }
  const int leader = connections.front().client;
  const auto start = std::chrono::steady_clock::now();
  std::chrono::duration<double> elapsed{};
  double puts = 0;
  for (; elapsed < duration; elapsed = std::chrono::steady_clock::now() - start, ++puts)
    require(send(leader, buffer.data(), request_bytes, MSG_NOSIGNAL) == request_bytes
              && recv(leader, buffer.data(), 1, 0) == 1,
            "the leader has ended");
  shutdown(leader, SHUT_WR);
  while (wait(nullptr) > 0) {
  }
  rusage used{};
  getrusage(RUSAGE_CHILDREN, &used);
  std::printf("{\"calls\": %.0f, \"rate\": %.1f, \"cpu_us\": %.1f, \"switches\": %.2f}\n", puts,
              puts / elapsed.count(), (to_us(used.ru_utime) + to_us(used.ru_stime)) / puts,
              static_cast<double>(used.ru_nvcsw) / puts);
}
