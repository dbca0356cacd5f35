#include "test/support/history_reader.hpp"

#include "actors/runtime/text/utf8.hpp"
#include "actors/sim/checks/history_names.hpp"

#include <nlohmann/json.hpp>
#include <set>

namespace troupe::sim {

namespace {

using nlohmann::json;

template <class Names>
auto value_in(const Names& names, const std::string& wanted) {
  for (const auto& [name, named] : names)
    if (name == wanted)
      return named;
  throw history_error{"\"" + wanted + "\" is not known here"};
}

std::string bytes_of(const std::string& text) {
  std::string bytes;
  bytes.reserve(text.size());
  for (std::string_view rest = text; !rest.empty();) {
    const auto next = first_character(rest);
    if (next.code > 0xff)
      throw history_error{"a character above FF in a key or value"};
    bytes.push_back(static_cast<char>(next.code));
    rest.remove_prefix(next.length);
  }
  return bytes;
}

/// One JSON object; a member that nobody asked for is an error, so that no typing mistake makes a
/// history look simpler than it was.
class reader {
public:
  explicit reader(const json& object) : object_(object) {
    if (!object.is_object())
      throw history_error{"an object is missing"};
  }

  const json* find(const std::string& name) {
    asked_.insert(name);
    auto found = object_.find(name);
    return found == object_.end() ? nullptr : &*found;
  }

  std::int64_t number(const std::string& name, std::int64_t otherwise = 0) {
    const auto* found = find(name);
    if (found && !found->is_number_integer())
      throw history_error{"\"" + name + "\" is no integer"};
    return found ? found->get<std::int64_t>() : otherwise;
  }

  bool flag(const std::string& name, bool otherwise = false) {
    const auto* found = find(name);
    if (found && !found->is_boolean())
      throw history_error{"\"" + name + "\" is neither true nor false"};
    return found ? found->get<bool>() : otherwise;
  }

  std::string text(const std::string& name) {
    const auto* found = find(name);
    if (found && !found->is_string())
      throw history_error{"\"" + name + "\" is no text"};
    return found ? found->get<std::string>() : std::string{};
  }

  std::string bytes(const std::string& name) {
    return bytes_of(text(name));
  }

  template <class Element>
  auto list(const std::string& name, Element read) {
    std::vector<decltype(read(object_))> result;
    if (const auto* found = find(name)) {
      if (!found->is_array())
        throw history_error{"\"" + name + "\" is no list"};
      for (const auto& element : *found)
        result.push_back(read(element));
    }
    return result;
  }

  void finish() const {
    for (const auto& [name, value] : object_.items())
      if (!asked_.contains(name))
        throw history_error{"\"" + name + "\" is not known here"};
  }

private:
  const json& object_;
  std::set<std::string> asked_;
};

mvcc::key_value read_key_value(const json& object) {
  reader in{object};
  mvcc::key_value kv{.key = in.bytes("key"),
                     .value = in.bytes("value"),
                     .create_revision = in.number("create_revision"),
                     .mod_revision = in.number("mod_revision"),
                     .version = in.number("version"),
                     .lease = {in.number("lease")}};
  in.finish();
  return kv;
}

kv_request read_request(kv_request::type kind, const json& object) {
  reader in{object};
  kv_request x{.kind = kind, .key = in.bytes("key")};
  if (kind != kv_request::type::put)
    x.range_end = in.bytes("range_end");
  if (kind == kv_request::type::put) {
    x.value = in.bytes("value");
    x.lease.value = in.number("lease");
  }
  if (kind == kv_request::type::range) {
    x.revision = in.number("revision");
    x.limit = in.number("limit");
  } else {
    x.prev_kv = in.flag("prev_kv");
  }
  in.finish();
  if (x.key.empty())
    throw history_error{"a request without a key"};
  return x;
}

kv_request read_request_in_txn(const json& object) {
  if (!object.is_object() || object.size() != 1)
    throw history_error{"one request is missing in a branch"};
  auto name = object.begin().key();
  auto request = read_request(value_in(request_names, name), object.begin().value());
  if (request.revision != 0)
    throw history_error{"a range at a revision cannot stand in a txn"};
  return request;
}

kv_compare read_compare(const json& object) {
  reader in{object};
  kv_compare x{.key = in.bytes("key")};
  x.target = value_in(field_names, in.text("target"));
  x.is = value_in(relation_names, in.text("is"));
  if (x.target == kv_compare::field::value)
    x.value = in.bytes("to");
  else
    x.number = in.number("to");
  in.finish();
  return x;
}

kv_answer read_answer(const json& object) {
  reader in{object};
  kv_answer x{.count = in.number("count"), .kvs = in.list("kvs", read_key_value)};
  in.finish();
  return x;
}

kv_result read_result(const kv_call& call, const json& object) {
  reader in{object};
  kv_result x{.revision = in.number("revision"),
              .succeeded = in.flag("succeeded", true),
              .answers = in.list("answers", read_answer)};
  in.finish();
  const auto& branch = x.succeeded ? call.success : call.failure;
  if (x.answers.empty())
    x.answers.resize(branch.size());
  if (x.answers.size() != branch.size())
    throw history_error{"not one answer for each request"};
  return x;
}

/// The call on this line, if it is one.
std::optional<kv_call> read_call(reader& in) {
  std::vector<kv_call> calls;
  for (const auto& [name, kind] : request_names)
    if (const auto* request = in.find(std::string{name}))
      calls.push_back({.success = {read_request(kind, *request)}});
  if (const auto* object = in.find("txn")) {
    reader txn{*object};
    calls.push_back({.compares = txn.list("compare", read_compare),
                     .success = txn.list("success", read_request_in_txn),
                     .failure = txn.list("failure", read_request_in_txn)});
    txn.finish();
  }
  if (calls.size() > 1)
    throw history_error{"more than one request"};
  if (calls.empty())
    return std::nullopt;
  calls.front().serializable = in.flag("serializable");
  return std::move(calls.front());
}

lease_operation read_lease_operation(reader& in) {
  for (const auto& [name, kind] : lease_names)
    if (const auto* object = in.find(std::string{name})) {
      reader request{*object};
      lease_operation x{.kind = kind, .lease = {request.number("lease")}};
      request.finish();
      if (in.find("ttl"))
        x.ttl_seconds = in.number("ttl");
      return x;
    }
  throw history_error{"no request"};
}

void read_line(const json& line, history& to) {
  reader in{line};
  auto client = in.text("client");
  auto invoked = in.number("invoke");
  auto returned = in.number("return", open_end);
  if (returned < invoked)
    throw history_error{"it returned before it was invoked"};
  if (auto call = read_call(in)) {
    operation x{.client = std::move(client),
                .member = in.text("member"),
                .invoked = invoked,
                .returned = returned,
                .call = std::move(*call)};
    if (const auto* result = in.find("result"))
      x.result = read_result(x.call, *result);
    else
      x.returned = open_end;
    if (x.result && returned == open_end)
      throw history_error{"an answer without the time of it"};
    to.operations.push_back(std::move(x));
  } else {
    auto x = read_lease_operation(in);
    x.client = std::move(client);
    x.invoked = invoked;
    x.returned = x.ttl_seconds ? returned : open_end;
    to.leases.push_back(std::move(x));
  }
  in.finish();
}

} // namespace

history read_history(std::istream& lines) {
  history result;
  std::string line;
  for (std::size_t number = 1; std::getline(lines, line); ++number) {
    try {
      if (!line.empty())
        read_line(json::parse(line), result);
    } catch (const history_error& error) {
      throw history_error{"line " + std::to_string(number) + ": " + error.what()};
    } catch (const json::exception& error) {
      throw history_error{"line " + std::to_string(number) + ": " + error.what()};
    }
  }
  return result;
}

} // namespace troupe::sim
