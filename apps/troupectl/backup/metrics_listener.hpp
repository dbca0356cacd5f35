#pragma once

#include "actors/net/port/host_and_port.hpp"

#include <functional>
#include <string>
#include <thread>

namespace troupe::ctl {

/// Serves `page` as GET /metrics over HTTP, on the returned thread, until that is destroyed. Unlike
/// prometheus-cpp's server in Debian, it supports IPv6. Keeps at most 64 connections whose request
/// is incomplete; a further one closes the oldest.
/// @throws std::system_error if it cannot listen.
std::jthread listen_for_scrapes(const host_and_port& address, std::function<std::string()> page);

} // namespace troupe::ctl
