#include "actors/edge/protocol/call_header.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

namespace {

// What one call may leave behind in memory for the next, per field.
constexpr std::size_t max_kept_string = 512;

// Longer than any path that a relay accepts, so a truncated one is refused.
constexpr std::size_t max_relay_path_bytes = 256;

void forget(std::string& x) {
  x.clear();
  if (x.capacity() > max_kept_string)
    x.shrink_to_fit();
}

bool is_binary_metadata(std::string_view name) {
  return name.ends_with("-bin") && !name.starts_with("grpc-");
}

// As in etcd, the first field of a name counts. An empty token is invalid rather than absent, so it
// is stored as a blank and never falls back to the common name.
void set_token(std::string& to, std::string_view value) {
  constexpr std::string_view scheme = "Bearer ";
  if (value.starts_with(scheme))
    value.remove_prefix(scheme.size());
  if (to.empty())
    to.assign(value.empty() ? " " : value);
}

std::string quoted_behind(std::string text, std::string_view quoted) {
  append_quoted(text, quoted);
  return text;
}

} // namespace

void call_header::keep(std::string_view name, std::string_view value) {
  if (is_grpc_)
    return;
  fields_.append(name).push_back('\0');
  fields_.append(value).push_back('\0');
}

std::vector<http_header> call_header::http_fields() const {
  std::string_view rest = fields_;
  const auto next = [&] {
    const auto result = rest.substr(0, rest.find('\0'));
    rest.remove_prefix(result.size() + 1);
    return result;
  };
  std::vector<http_header> result;
  while (!rest.empty()) {
    const auto name = next();
    result.emplace_back(name, next());
  }
  return result;
}

void call_header::set_path(std::string_view path, const rpc_shape* shape) {
  keep(":path", path);
  shape_ = shape;
  if (shape == nullptr)
    path_.assign(path);
}

void call_header::add(std::string_view name, std::string_view value) {
  is_grpc_ = is_grpc_ || (name == "content-type" && value.find("application/grpc") != value.npos);
  keep(name, value);
  if (name == "content-type") {
    grpc_content_ = is_grpc_content_type(value);
    if (!grpc_content_)
      bad_content_type_.assign(value);
  } else if (name == ":method") {
    if (value != "POST")
      bad_method_.assign(value);
  } else if (name == ":authority") {
    authority_.assign(value);
  } else if (name == "user-agent") {
    user_agent_.assign(value);
  } else if (name == "grpc-timeout") {
    add_timeout(value);
  } else if (name == "grpc-encoding") {
    encoding_.assign(value == "identity" ? std::string_view{} : value);
  } else if (name == "token") {
    set_token(token_, value);
  } else if (name == "authorization") {
    set_token(authorization_, value);
  } else if (name == "hasleader") {
    require_leader_ = value == "true";
  } else if (name == "client-api-version") {
    client_api_version_.assign(value);
  } else if (name == "grpcgateway-accept") {
    proxied_ = true;
  } else if (name == "troupe-relay-path") {
    relay_path_.append(relay_path_.empty() ? "" : ",")
      .append(value.substr(0, max_relay_path_bytes));
    relay_path_.resize(std::min(relay_path_.size(), max_relay_path_bytes));
  } else if (is_binary_metadata(name)) {
    add_binary(name, value);
  }
}

void call_header::add_timeout(std::string_view value) {
  std::string why;
  if (auto timeout = parse_grpc_timeout(value, why))
    timeout_ = *timeout;
  else if (bad_field_.empty())
    bad_field_ = "malformed grpc-timeout: " + why;
}

void call_header::add_binary(std::string_view name, std::string_view value) {
  auto bad = find_bad_base64(value);
  if (!bad || !bad_field_.empty())
    return;
  bad_field_ = quoted_behind("malformed binary metadata ", value);
  bad_field_ = quoted_behind(bad_field_ + " in header ", name);
  bad_field_ += ": illegal base64 data at input byte " + std::to_string(*bad);
}

std::optional<call_header::refused> call_header::refusal() const {
  if (!grpc_content_)
    return refused{"415",
                   {grpc_code::invalid_argument,
                    quoted_behind("invalid gRPC request content-type ", bad_content_type_)}};
  if (!bad_field_.empty())
    return refused{"400", {grpc_code::internal, bad_field_}};
  if (!bad_method_.empty())
    return refused{
      "405",
      {grpc_code::internal, quoted_behind("Received a HEADERS frame with :method ", bad_method_)
                              + " which should be POST"}};
  if (shape_ == nullptr)
    return refused{"200", refuse_path(path_)};
  if (!encoding_.empty() && !gzip())
    return refused{
      "200",
      {grpc_code::unimplemented,
       quoted_behind("grpc: Decompressor is not installed for grpc-encoding ", encoding_)}};
  // npm's etcd3 repeats a write whose deadline has passed.
  if (timeout_.count() == 0)
    return refused{"200", {grpc_code::deadline_exceeded, "context deadline exceeded"}};
  return std::nullopt;
}

std::shared_ptr<const call_metadata>
call_header::metadata(std::shared_ptr<const call_metadata> last, const std::string& remote,
                      std::string_view common_name, bool has_returned) const {
  const auto& token = token_.empty() ? authorization_ : token_;
  if (proxied_)
    common_name = {};
  if (last && last->token == token && last->require_leader == require_leader_
      && last->client_api_version == client_api_version_ && last->common_name == common_name
      && last->relay_path == relay_path_ && last->has_returned == has_returned)
    return last;
  const bool resends = failover() != client_failover::none;
  return std::make_shared<const call_metadata>(
    call_metadata{.token = token,
                  .require_leader = require_leader_,
                  .client_api_version = client_api_version_,
                  .remote = remote,
                  .common_name = std::string{common_name},
                  .relay_path = relay_path_,
                  .resends_refused_calls = resends,
                  .moves_watches = resends || user_agent_ == "grpc-c++-troupe",
                  .has_returned = has_returned});
}

void call_header::reset() {
  shape_ = nullptr;
  timeout_ = std::chrono::nanoseconds::max();
  require_leader_ = false;
  is_grpc_ = false;
  grpc_content_ = false;
  proxied_ = false;
  forget_fields();
}

void call_header::forget_fields() {
  for (auto* x :
       {&fields_, &path_, &encoding_, &token_, &authorization_, &client_api_version_, &relay_path_,
        &user_agent_, &authority_, &bad_content_type_, &bad_field_, &bad_method_})
    forget(*x);
}

} // namespace troupe
