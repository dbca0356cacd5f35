#pragma once

#include "actors/client/dial/address.hpp"
#include "actors/client/dial/tls_credentials.hpp"

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::ctl {

/// Returns the HTTP response to a request without a body, with its headers. `credentials` may be
/// null without TLS. @throws std::runtime_error
std::string fetch_page(const dial::address& from,
                       const std::shared_ptr<const dial::tls_credentials>& credentials,
                       std::chrono::nanoseconds timeout,
                       const std::string& method_and_path = "GET /metrics");

/// Returns the value of a metric without labels, if `page` has it.
std::optional<double> metric_value(std::string_view page, const std::string& name);

} // namespace troupe::ctl
