#include "actors/api/v2/responses.hpp"

#include "actors/runtime/text/json_string.hpp"
#include "actors/runtime/text/rfc3339.hpp"

#include <algorithm>
#include <array>
#include <ratio>
#include <utility>

namespace troupe::v2_http {

namespace {

struct error_row {
  error_code code;
  unsigned status;
  std::string_view message;
};

constexpr auto error_rows = std::to_array<error_row>({
  {error_code::key_not_found, 404, "Key not found"},
  {error_code::compare_failed, 412, "Compare failed"},
  {error_code::not_a_file, 403, "Not a file"},
  {error_code::not_a_directory, 400, "Not a directory"},
  {error_code::key_exists, 412, "Key already exists"},
  {error_code::root_is_read_only, 400, "Root is read only"},
  {error_code::directory_not_empty, 403, "Directory not empty"},
  {error_code::unauthorized, 401, "The request requires user authentication"},
  {error_code::prev_value_required, 400, "PrevValue is Required in POST form"},
  {error_code::ttl_not_a_number, 400, "The given TTL in POST form is not a number"},
  {error_code::index_not_a_number, 400, "The given index in POST form is not a number"},
  {error_code::invalid_field, 400, "Invalid field"},
  {error_code::invalid_form, 400, "Invalid POST form"},
  {error_code::refresh_with_value, 400, "Value provided on refresh"},
  {error_code::refresh_without_ttl, 400, "A TTL must be provided on refresh"},
  {error_code::watcher_cleared, 400, "watcher is cleared due to etcd recovery"},
  {error_code::history_cleared, 400, "The event in requested index is outdated and cleared"},
  {error_code::raft_internal, 500, "Raft Internal Error"},
});

/// Indexed by `v2::Event::Action`.
constexpr auto action_names = std::to_array<std::string_view>(
  {"get", "set", "update", "create", "compareAndSwap", "delete", "compareAndDelete", "expire"});
static_assert(action_names.size() == v2::Event::Action_ARRAYSIZE);

/// Appends the name of a field of the object that `to` ends in, and returns `to`.
std::string& begin_field(std::string& to, std::string_view name) {
  return to.append(to.back() == '{' ? "\"" : ",\"").append(name).append("\":");
}

// The depth of the recursion is at most `v2::max_path_depth` + 2.
void append_node(std::string& to, const v2::Node& node, std::int64_t unix_ns) {
  to += '{';
  if (!node.key().empty())
    append_json_string(begin_field(to, "key"), node.key());
  if (node.has_value())
    append_json_string(begin_field(to, "value"), node.value());
  if (node.dir())
    begin_field(to, "dir") += "true";
  if (node.expiration() != 0)
    append_json_string(begin_field(to, "expiration"), rfc3339_nano(node.expiration()));
  if (node.expiration() > unix_ns)
    begin_field(to, "ttl") +=
      std::to_string((node.expiration() - unix_ns - 1) / std::nano::den + 1);
  if (!node.nodes().empty()) {
    begin_field(to, "nodes") += '[';
    for (const auto& child : node.nodes()) {
      append_node(to, child, unix_ns);
      to += ',';
    }
    to.back() = ']';
  }
  if (node.modified_index() != 0)
    begin_field(to, "modifiedIndex") += std::to_string(node.modified_index());
  if (node.created_index() != 0)
    begin_field(to, "createdIndex") += std::to_string(node.created_index());
  to += '}';
}

std::string event_json(const v2::Event& event, bool with_nodes, std::int64_t unix_ns) {
  constexpr std::size_t bytes_besides_values = 256;
  std::string json;
  json.reserve(event.node().value().size() + event.prev_node().value().size()
               + bytes_besides_values);
  json += '{';
  append_json_string(begin_field(json, "action"),
                     action_names.at(static_cast<std::size_t>(event.action())));
  if (with_nodes)
    append_node(begin_field(json, "node"), event.node(), unix_ns);
  if (with_nodes && event.has_prev_node())
    append_node(begin_field(json, "prevNode"), event.prev_node(), unix_ns);
  json += "}\n";
  return json;
}

bool writes_value(v2::Event::Action action) {
  return action == v2::Event::SET || action == v2::Event::UPDATE || action == v2::Event::CREATE
         || action == v2::Event::COMPARE_AND_SWAP;
}

} // namespace

http_response json_response(unsigned status, std::string body) {
  return {.status = status, .content_type = std::string{json_type}, .body = std::move(body)};
}

http_response message_response(unsigned status, std::string_view message) {
  return json_response(status, "{\"message\":" + json_string(message) + "}");
}

http_response text_error(unsigned status, std::string_view text) {
  return {.status = status,
          .content_type = "text/plain; charset=utf-8",
          .headers = {{"X-Content-Type-Options", "nosniff"}},
          .body = std::string{text} + '\n'};
}

http_response error_response(const key_error& error) {
  // The last row also stands for an unknown code.
  const auto& row =
    *std::ranges::find(error_rows.begin(), error_rows.end() - 1, error.code, &error_row::code);
  std::string json = "{";
  begin_field(json, "errorCode") += std::to_string(static_cast<unsigned>(row.code));
  append_json_string(begin_field(json, "message"), row.message);
  if (!error.cause.empty())
    append_json_string(begin_field(json, "cause"), error.cause);
  begin_field(json, "index") += std::to_string(error.index) + "}\n";
  auto response = json_response(row.status, std::move(json));
  response.headers.emplace_back("X-Etcd-Index", std::to_string(error.index));
  return response;
}

http_response keys_response(const v2::Result& result, bool omits_nodes, std::int64_t unix_ns) {
  if (result.error() != v2::Result::NONE)
    return error_response(
      {static_cast<error_code>(result.error()), result.cause(), result.index()});
  const auto& event = result.event();
  const bool created = event.action() == v2::Event::CREATE
                       || (event.action() == v2::Event::SET && !event.has_prev_node());
  auto response = json_response(created ? 201 : 200, {});
  if (result.has_event())
    response.body = event_json(event, !omits_nodes || !writes_value(event.action()), unix_ns);
  // The handler adds the cluster id.
  response.headers.reserve(4);
  response.headers.emplace_back("X-Etcd-Index", std::to_string(result.index()));
  response.headers.emplace_back("X-Raft-Index", std::to_string(result.raft_index()));
  response.headers.emplace_back("X-Raft-Term", std::to_string(result.raft_term()));
  return response;
}

std::string event_line(const v2::Event& event, std::int64_t unix_ns) {
  return event_json(event, true, unix_ns);
}

} // namespace troupe::v2_http
