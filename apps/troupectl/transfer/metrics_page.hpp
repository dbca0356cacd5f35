#pragma once

#include "actors/client/dial/address.hpp"
#include "actors/client/dial/tls_credentials.hpp"

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::ctl {

/// Returns the HTTP response to a request, with its headers. `credentials` may be null without TLS.
/// Each line of `headers` ends with CRLF. @throws std::runtime_error
std::string fetch_page(const dial::address& from,
                       const std::shared_ptr<const dial::tls_credentials>& credentials,
                       std::chrono::nanoseconds timeout,
                       const std::string& method_and_path = "GET /metrics",
                       const std::string& headers = "", const std::string& body = "");

/// Returns the status code of a response from `fetch_page`, or 0 if it has none.
int http_status(std::string_view response);

/// Returns the value of a metric without labels, if `page` has it.
std::optional<double> metric_value(std::string_view page, const std::string& name);

} // namespace troupe::ctl
