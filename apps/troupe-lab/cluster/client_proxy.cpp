#include "apps/troupe-lab/cluster/client_proxy.hpp"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <future>

namespace troupe::lab_cluster {

client_proxy::client_proxy(std::uint16_t first_port) {
  for (std::size_t member = 0; member < member_count; ++member)
    listeners_.emplace_back(io_, first_port == 0 ? 0 : first_port + member);
}

client_proxy::~client_proxy() {
  io_.stop();
}

std::vector<std::string> client_proxy::urls() const {
  std::vector<std::string> result(member_count);
  std::ranges::transform(listeners_, result.begin(), &stream_listener::loopback_url);
  return result;
}

void client_proxy::start(const std::vector<std::uint16_t>& member_ports,
                         const std::function<void(std::size_t, bool)>& on_connection) {
  for (std::size_t member = 0; member < member_count; ++member)
    listeners_[member].accept([=, this, port = member_ports[member]](auto client) {
      on_connection(member, connect(std::move(client), member, port));
    });
  thread_ = std::jthread{[this] { io_.run(); }};
}

bool client_proxy::connect(stream_listener::socket client, std::size_t member, std::uint16_t port) {
  const auto now = mode_;
  boost::asio::ip::tcp::socket server{io_};
  boost::system::error_code error;
  if (now == mode::close
      || server.connect({boost::asio::ip::address_v4::loopback(), port}, error)) {
    ++totals_.at(member).packets;
    if (error == boost::asio::error::no_descriptors)
      log::error("cannot forward a connection; raise RLIMIT_NOFILE", {{"error", error.message()}});
    return false;
  }
  const auto tunnel = std::make_shared<tcp_tunnel>(std::move(client), std::move(server));
  if (now == mode::drop_responses)
    tunnel->drop_responses();
  const auto added = std::make_shared<connection>(connection{tunnel.get(), member});
  tunnel->filter_requests([this, added](std::string_view bytes) { return inspect(*added, bytes); });
  tunnel->start();
  std::erase_if(connections_, [](const auto& each) { return each.expired(); });
  connections_.push_back(added);
  return true;
}

void client_proxy::drop_responses() {
  mode_ = mode::drop_responses;
  for (const auto& each : connections_)
    if (const auto open = each.lock())
      open->tunnel->drop_responses();
}

bool client_proxy::inspect(connection& from, std::string_view bytes) {
  constexpr std::size_t max_pattern_bytes = 32;
  static const auto watch = watch_patterns();
  ++totals_.at(from.member).packets;
  const bool begins_drop = packets_until_drop_ == 1;
  packets_until_drop_ -= packets_until_drop_ > 0 ? 1 : 0;
  if (begins_drop)
    drop_responses();
  from.tail += bytes;
  const auto was_sent = [&](const std::string& pattern) { return from.tail.contains(pattern); };
  from.has_watched = from.has_watched || std::ranges::any_of(watch, was_sent);
  const bool is_cut =
    (cut_.watchers && from.has_watched) || std::ranges::any_of(cut_.patterns, was_sent);
  from.tail.erase(0, from.tail.size() - std::min(from.tail.size(), max_pattern_bytes));
  cut_count_ += is_cut ? 1 : 0;
  return !is_cut;
}

std::size_t client_proxy::for_each_connection(const std::function<void(connection&)>& action,
                                              const std::function<void()>& first) {
  std::packaged_task<std::size_t()> visit{[&] {
    first();
    std::size_t count = 0;
    for (const auto& each : connections_)
      if (const auto open = each.lock(); open && !open->tunnel->drops_requests()) {
        action(*open);
        ++count;
      }
    return count;
  }};
  auto count = visit.get_future();
  boost::asio::post(io_, [task = std::move(visit)]() mutable { task(); });
  return count.get();
}

std::size_t client_proxy::set_mode(mode next) {
  mode before{};
  return for_each_connection(
    [&](connection& each) {
      if (next == mode::close || before == mode::drop_responses)
        each.tunnel->close();
    },
    [&] {
      before = std::exchange(mode_, next);
      packets_until_drop_ = 0;
    });
}

void client_proxy::drop_responses_from(std::size_t packet) {
  boost::asio::post(io_, [this, packet] {
    packets_until_drop_ = packet;
    if (packet == 0)
      drop_responses();
  });
}

std::size_t client_proxy::silence() {
  return for_each_connection([](connection& each) {
    each.tunnel->drop_requests();
    each.tunnel->drop_responses();
  });
}

std::size_t client_proxy::set_cut(cut_rule next) {
  std::size_t closed = 0;
  for_each_connection(
    [this](connection& each) {
      if (cut_.watchers && each.has_watched) {
        each.tunnel->close();
        ++cut_count_;
      }
    },
    [&] {
      cut_ = std::move(next);
      closed = std::exchange(cut_count_, 0);
    });
  return closed;
}

std::array<client_proxy::traffic, member_count> client_proxy::count_traffic() {
  std::array<traffic, member_count> counts;
  for_each_connection(
    [&](const connection& each) {
      ++counts.at(each.member).connections;
      counts.at(each.member).watchers += each.has_watched ? 1 : 0;
    },
    [&] { counts = totals_; });
  return counts;
}

} // namespace troupe::lab_cluster
