#include "actors/client/transport/grpc_headers.hpp"

#include "actors/grpc/grpc_wire.hpp"
#include "actors/grpc/url_text.hpp"

#include <algorithm>
#include <charconv>
#include <nghttp2/nghttp2.h>

namespace troupe::clients {

namespace {

bool is_printable(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

bool is_metadata_key(std::string_view key) {
  return !key.empty() && !key.starts_with("grpc-")
         && key.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") == key.npos;
}

/// Returns -1 unless `text` is a number.
int header_number(std::string_view text) {
  int result = -1;
  const auto* end = text.data() + text.size();
  return std::from_chars(text.data(), text.data() + text.size(), result).ptr == end ? result : -1;
}

grpc_code code_of_http_status(int status) {
  switch (status) {
  case 400:
    return grpc_code::internal;
  case 401:
    return grpc_code::unauthenticated;
  case 403:
    return grpc_code::permission_denied;
  case 404:
    return grpc_code::unimplemented;
  case 429:
  case 502:
  case 503:
  case 504:
    return grpc_code::unavailable;
  default:
    return grpc_code::unknown;
  }
}

} // namespace

const std::string& path_of(rpc_method method) {
  static const auto* const paths = [] {
    auto* all = new std::vector<std::string>; // never freed: a client may outlive static objects
    for (const auto& shape : rpc_shapes())
      all->push_back("/" + std::string{shape.service} + "/" + std::string{shape.name});
    return all;
  }();
  return (*paths)[static_cast<std::size_t>(method)];
}

std::string metadata_problem(const call_headers& headers) {
  if (!is_printable(headers.token))
    return "the token is not printable ASCII";
  for (const auto& [key, value] : headers.metadata) {
    if (!is_metadata_key(key))
      return "a metadata key may contain only a-z, 0-9, '-', '_' and '.', and must not start with "
             "\"grpc-\"";
    if (!key.ends_with("-bin") && !is_printable(value))
      return "the value of the metadata key \"" + key + "\" is not printable ASCII";
  }
  return {};
}

std::string grpc_timeout_of(std::chrono::nanoseconds left) {
  using namespace std::chrono;
  // The number may have eight digits.
  left = std::clamp<nanoseconds>(left, 1ms, years{100});
  return left < 24h ? std::to_string(ceil<milliseconds>(left).count()) + 'm'
                    : std::to_string(ceil<minutes>(left).count()) + 'M';
}

call_status status_of_reset(std::uint32_t error_code) {
  auto text = std::string{"stream terminated by RST_STREAM with error code: "}
              + nghttp2_http2_strerror(error_code);
  switch (error_code) {
  case NGHTTP2_REFUSED_STREAM:
    return {grpc_code::unavailable, std::move(text)};
  case NGHTTP2_CANCEL:
    return {grpc_code::canceled, std::move(text)};
  case NGHTTP2_ENHANCE_YOUR_CALM:
    return {grpc_code::resource_exhausted, std::move(text)};
  case NGHTTP2_INADEQUATE_SECURITY:
    return {grpc_code::permission_denied, std::move(text)};
  default:
    return {grpc_code::internal, std::move(text)};
  }
}

void response_headers::add(std::string_view name, std::string_view value) {
  if (name == ":status") {
    http_status = header_number(value);
  } else if (name == "content-type") {
    is_grpc = is_grpc_content_type(value);
  } else if (name == "grpc-status") {
    const auto number = header_number(value);
    const bool known = number >= 0 && number <= static_cast<int>(grpc_code::unauthenticated);
    code = known ? static_cast<grpc_code>(number) : grpc_code::unknown;
  } else if (name == "grpc-message") {
    message = decode_path(value).value_or(std::string{value});
  } else if (name == "grpc-encoding") {
    gzip = value == "gzip";
  }
}

call_status response_headers::status() const {
  if (code && code != grpc_code::ok)
    return {*code, message};
  if (is_foreign())
    return {code_of_http_status(http_status),
            "the server responded with HTTP " + std::to_string(http_status) + " instead of gRPC"};
  if (!code)
    return {grpc_code::internal, "the server ended the call without a status"};
  return {};
}

} // namespace troupe::clients
