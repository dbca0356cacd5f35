#include "actors/net/origin_check.hpp"

#include "actors/net/resolver.hpp"
#include "actors/net/reverse_lookup.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <netinet/in.h>
#include <string_view>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <system_error>
#include <thread>
#include <unistd.h>
#include <utility>

namespace troupe::peer {

namespace {

bool matches(std::string_view host, std::string_view pattern) {
  return pattern.starts_with("*.") ? host.ends_with(pattern.substr(1)) : host == pattern;
}

std::string address_text(const sockaddr& address) {
  char text[INET6_ADDRSTRLEN] = {};
  const void* bytes =
    address.sa_family == AF_INET
      ? static_cast<const void*>(&reinterpret_cast<const sockaddr_in&>(address).sin_addr)
      : &reinterpret_cast<const sockaddr_in6&>(address).sin6_addr;
  inet_ntop(address.sa_family, bytes, text, sizeof text);
  return text;
}

std::vector<std::string> addresses_of(const std::string& name) {
  // A zero byte would cut the name short, to one that the CA did not certify.
  if (name.contains('\0'))
    return {};
  std::vector<std::string> result;
  for (std::string unused; const auto& found : look_up({name, 0}, unused))
    result.push_back(address_text(reinterpret_cast<const sockaddr&>(found.bytes)));
  return result;
}

} // namespace

name_service system_names() {
  return {first_name_of_address, addresses_of, all_names_of_address};
}

bool names_address(const tls::certificate_names& names, const std::string& address) {
  return (names.addresses.empty() && names.hosts.empty())
         || std::ranges::contains(names.addresses, address);
}

bool belongs_to(const tls::certificate_names& names, const std::string& address,
                const name_service& system) {
  if (names_address(names, address))
    return true;
  if (names.hosts.empty())
    return false;
  // What an address leads to is asked last: where nobody serves that it takes longer than the other
  // end waits.
  if (std::ranges::any_of(names.hosts, [&](const auto& host) {
        return !host.starts_with("*.") && std::ranges::contains(system.addresses_of(host), address);
      }))
    return true;
  const auto found = system.names_of(address);
  const auto is_certified = [&](const std::string& host) {
    return std::ranges::any_of(names.hosts, [&](const auto& each) { return matches(host, each); });
  };
  return std::ranges::any_of(found, is_certified)
         || (!found.empty() && system.more_names_of
             && std::ranges::any_of(system.more_names_of(address, found.front()), is_certified));
}

struct origin_check::shared_state {
  unique_socket over{eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
  std::atomic<bool> done = false;
  bool belongs = false;
};

origin_check::origin_check(tls::certificate_names names, std::string address, name_service system)
    : state_(std::make_shared<shared_state>()) {
  if (!state_->over)
    throw std::system_error{errno, std::generic_category(), "eventfd"};
  std::thread{[state = state_, names = std::move(names), address = std::move(address),
               system = std::move(system)] {
    state->belongs = belongs_to(names, address, system);
    state->done = true;
    const std::uint64_t one = 1;
    [[maybe_unused]] auto written = write(state->over.get(), &one, sizeof one);
  }}.detach();
}

int origin_check::descriptor() const {
  return state_->over.get();
}

std::optional<bool> origin_check::result() const {
  return state_->done ? std::optional{state_->belongs} : std::nullopt;
}

origin_check origin_checks::of(const tls::certificate_names& names, const std::string& address,
                               time_point now) {
  constexpr std::chrono::minutes kept{1};
  constexpr std::size_t most = 256;
  std::erase_if(known_, [&](const known& each) {
    const auto belongs = each.check.result();
    return belongs && (!*belongs || now - each.since >= kept);
  });
  const auto found = std::ranges::find_if(
    known_, [&](const known& each) { return each.address == address && each.names == names; });
  if (found != known_.end())
    return found->check;
  if (known_.size() == most)
    known_.pop_front();
  return known_.emplace_back(names, address, now, origin_check{names, address, system_}).check;
}

} // namespace troupe::peer
