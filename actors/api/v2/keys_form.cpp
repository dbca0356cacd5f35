#include "actors/api/v2/keys_form.hpp"

#include "actors/edge/protocol/http_message.hpp"
#include "actors/grpc/url_text.hpp"
#include "actors/runtime/text/go_boolean.hpp"
#include "actors/runtime/text/lower_case.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <optional>
#include <ratio>
#include <utility>

namespace troupe::v2_http {

namespace {

constexpr auto parameter_names = std::to_array<std::string_view>(
  {"value", "ttl", "dir", "prevExist", "prevValue", "prevIndex", "refresh", "noValueOnSuccess",
   "recursive", "sorted", "quorum", "wait", "waitIndex", "stream"});

/// The first value of each known parameter, and the first error found.
class form_parameters {
public:
  void add(std::string_view encoded) {
    form_reader reader{encoded};
    while (auto field = reader.next())
      if (const auto i = index_of(field->name); i < values_.size() && !values_[i])
        values_[i] = std::move(field->value);
    if (!reader.error().empty())
      fail(error_code::invalid_form, reader.error());
  }

  /// @pre `name` is one of `parameter_names`.
  std::optional<std::string>& text(std::string_view name) {
    return values_.at(index_of(name));
  }

  /// Returns 0 if the parameter is absent or invalid.
  std::uint64_t number(std::string_view name, error_code otherwise) {
    const auto& value = text(name);
    if (!value)
      return 0;
    std::uint64_t result = 0;
    const auto* end = value->data() + value->size();
    if (const auto [last, error] = std::from_chars(value->data(), end, result);
        error != std::errc{} || last != end)
      fail(otherwise, "invalid value for \"" + std::string{name} + '"');
    return result;
  }

  /// Returns false if the parameter is absent or invalid. `quote` surrounds its name in the error.
  bool flag(std::string_view name, const std::string& quote = "\"") {
    const auto& value = text(name);
    const auto parsed = value ? parse_boolean(*value) : std::optional{false};
    if (!parsed)
      fail(error_code::invalid_field, "invalid value for " + quote + std::string{name} + quote);
    return parsed.value_or(false);
  }

  void fail(error_code code, std::string cause) {
    if (!error_)
      error_ = {.code = code, .cause = std::move(cause)};
  }

  const std::optional<key_error>& error() const {
    return error_;
  }

private:
  static std::size_t index_of(std::string_view name) {
    return static_cast<std::size_t>(std::ranges::find(parameter_names, name)
                                    - parameter_names.begin());
  }

  std::array<std::optional<std::string>, parameter_names.size()> values_;
  std::optional<key_error> error_;
};

/// Saturates in the year 2262.
std::int64_t expiration_of(std::uint64_t ttl_seconds, std::int64_t unix_ns) {
  constexpr auto latest = std::numeric_limits<std::int64_t>::max();
  const auto longest = (latest - std::max<std::int64_t>(unix_ns, 0)) / std::nano::den;
  return std::cmp_greater(ttl_seconds, longest)
           ? latest
           : unix_ns + static_cast<std::int64_t>(ttl_seconds) * std::nano::den;
}

v2::Request::Op write_op(std::string_view method, std::optional<bool> prev_exist, bool compares) {
  if (method == "POST")
    return v2::Request::CREATE_IN_ORDER;
  if (method == "DELETE")
    return compares ? v2::Request::COMPARE_AND_DELETE : v2::Request::DELETE;
  if (prev_exist == false)
    return v2::Request::CREATE;
  if (compares)
    return v2::Request::COMPARE_AND_SWAP;
  return prev_exist ? v2::Request::UPDATE : v2::Request::SET;
}

/// Reads the parameters that only writes use.
void parse_write(form_parameters& given, std::string_view method, std::int64_t unix_ns,
                 v2::Request& request) {
  const bool has_ttl = !given.text("ttl").value_or("").empty();
  if (has_ttl)
    request.set_expiration(
      expiration_of(given.number("ttl", error_code::ttl_not_a_number), unix_ns));
  std::optional<bool> prev_exist;
  if (given.text("prevExist"))
    prev_exist = given.flag("prevExist", "");
  request.set_refresh(given.flag("refresh", ""));
  request.set_value(std::move(given.text("value")).value_or(""));
  if (request.refresh() && !request.value().empty())
    given.fail(error_code::refresh_with_value, "A value was provided on a refresh");
  if (request.refresh() && !has_ttl)
    given.fail(error_code::refresh_without_ttl, "No TTL value set");
  request.set_op(
    write_op(method, prev_exist, request.prev_index() != 0 || !request.prev_value().empty()));
}

} // namespace

std::variant<keys_form, key_error> parse_keys_form(const http_request& request,
                                                   std::string_view key, std::int64_t unix_ns) {
  const std::string_view method = request.method;
  form_parameters given;
  if ((method == "PUT" || method == "POST")
      && media_type_of(request) == "application/x-www-form-urlencoded")
    given.add(request.body.view());
  given.add(request.query);

  // In the order of etcd's checks, which apply to every method.
  keys_form form;
  auto& parsed = form.request;
  parsed.set_path(std::string{key});
  parsed.set_prev_index(given.number("prevIndex", error_code::index_not_a_number));
  parsed.set_wait_index(given.number("waitIndex", error_code::index_not_a_number));
  parsed.set_recursive(given.flag("recursive"));
  given.flag("sorted"); // Listings are always sorted.
  const bool wait = given.flag("wait");
  parsed.set_dir(given.flag("dir"));
  parsed.set_quorum(given.flag("quorum"));
  form.stream = given.flag("stream");
  if (wait && method != "GET")
    given.fail(error_code::invalid_field, "\"wait\" can only be used with GET requests");
  if (given.text("prevValue") == "")
    given.fail(error_code::prev_value_required, "\"prevValue\" cannot be empty");
  parsed.set_prev_value(std::move(given.text("prevValue")).value_or(""));
  form.omits_nodes = given.flag("noValueOnSuccess");
  parse_write(given, method, unix_ns, parsed);
  if (const auto& error = given.error())
    return *error;

  // As in etcd, a quorum read does not wait.
  if (method == "GET" || method == "HEAD")
    parsed.set_op(wait && !parsed.quorum() ? v2::Request::WAIT : v2::Request::GET);
  return form;
}

std::string media_type_of(const http_request& request) {
  const auto value = header_value(request, "content-type");
  auto type = lower_case(value.substr(0, value.find(';')));
  type.resize(type.find_last_not_of(" \t") + 1);
  return type;
}

} // namespace troupe::v2_http
