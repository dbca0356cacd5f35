#include "actors/edge/protocol/client_log.hpp"

#include "actors/runtime/load/request_key.hpp"
#include "actors/runtime/log/log.hpp"
#include "messages/rpc_table.hpp"

#include <fmt/format.h>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe {

namespace {

std::string full_method_name(const rpc_shape& method) {
  return std::string{"/"}.append(method.service).append("/").append(method.name);
}

std::string_view log_message_of(client_warning::what kind) {
  switch (kind) {
  case client_warning::what::rejected_connection:
    return "rejected connection on client endpoint";
  case client_warning::what::closed_connection:
    return "closed connection on client endpoint";
  case client_warning::what::rejected_call:
    return "rejected client request";
  case client_warning::what::reset_stream:
    break;
  }
  return "reset stream of slow client";
}

std::string quoted_key(std::string_view key) {
  constexpr std::size_t shown_bytes = 256;
  return '"' + std::string{key.substr(0, shown_bytes)} + '"';
}

std::string operation_content(std::string_view request, bool is_put) {
  auto result = "key:" + quoted_key(first_bytes_field(request, 1));
  if (const auto second = first_bytes_field(request, 2); !second.empty())
    result +=
      is_put ? " value_size:" + std::to_string(second.size()) : " range_end:" + quoted_key(second);
  return result;
}

std::string txn_content(std::string_view request) {
  std::string result;
  if (const auto compare = first_bytes_field(request, 1); !compare.empty())
    result = " compare:<key:" + quoted_key(first_bytes_field(compare, 3)) + ">";
  for (const auto& [list, branch] : {std::pair{2U, "success"}, {3U, "failure"}}) {
    const auto first = first_bytes_field(request, list);
    for (const auto& [kind, name] : {std::pair{1U, "range"}, {2U, "put"}, {3U, "delete_range"}})
      if (const auto operation = first_bytes_field(first, kind); !operation.empty())
        result += fmt::format(" {}:<request_{}:<{}>>", branch, name,
                              operation_content(operation, kind == 2));
  }
  return result.erase(0, 1);
}

} // namespace

std::string request_content(rpc_method method, std::string_view request) {
  using enum rpc_method;
  if (method == kv_range || method == kv_put || method == kv_delete_range)
    return operation_content(request, method == kv_put);
  return method == kv_txn ? txn_content(request) : "";
}

bool is_slow_call(const rpc_shape& method, std::chrono::nanoseconds took,
                  std::chrono::nanoseconds threshold) {
  return took > threshold && has_latency(method.method);
}

void write_log(const client_warning& warning) {
  std::vector<log::field> fields{{"remote-addr", warning.remote}, {"error", warning.cause}};
  if (warning.method != nullptr)
    fields.emplace_back("method", full_method_name(*warning.method));
  log::write(log::level::warn, log_message_of(warning.kind), std::move(fields));
}

// The field names are etcd's, which also calls the method "response type".
void write_log(const slow_call& call) {
  log::warn("request stats", {{"time spent", call.took},
                              {"remote", call.remote},
                              {"response type", full_method_name(*call.method)},
                              {"request size", call.request_bytes},
                              {"response size", call.response_bytes},
                              {"request content", call.content},
                              {"grpc-code", static_cast<unsigned>(call.code)}});
}

} // namespace troupe
