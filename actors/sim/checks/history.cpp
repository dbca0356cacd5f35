#include "actors/sim/checks/history.hpp"

#include "actors/runtime/text/utf8.hpp"
#include "actors/sim/checks/history_names.hpp"

#include <nlohmann/json.hpp>
#include <ostream>
#include <string_view>
#include <utility>

namespace troupe::sim {

namespace {

using nlohmann::json;

template <class Names, class Enum>
std::string name_in(const Names& names, Enum value) {
  for (const auto& [name, named] : names)
    if (named == value)
      return std::string{name};
  throw history_error{"a value without a name"};
}

/// JSON knows characters only: a byte is the character of its number, and back.
std::string text_of(std::string_view bytes) {
  std::string text;
  text.reserve(bytes.size());
  for (unsigned char c : bytes)
    append_utf8(text, c);
  return text;
}

json json_of(const mvcc::key_value& kv) {
  return {{"key", text_of(kv.key)},
          {"value", text_of(kv.value)},
          {"create_revision", kv.create_revision},
          {"mod_revision", kv.mod_revision},
          {"version", kv.version},
          {"lease", kv.lease.value}};
}

json json_of(const kv_request& x) {
  json out{{"key", text_of(x.key)}};
  if (!x.range_end.empty())
    out["range_end"] = text_of(x.range_end);
  if (x.kind == kv_request::type::put)
    out["value"] = text_of(x.value);
  if (x.lease.value != 0)
    out["lease"] = x.lease.value;
  if (x.revision != 0)
    out["revision"] = x.revision;
  if (x.limit != 0)
    out["limit"] = x.limit;
  if (x.prev_kv)
    out["prev_kv"] = true;
  return out;
}

json json_of(const kv_compare& x) {
  json out{{"key", text_of(x.key)},
           {"target", name_in(field_names, x.target)},
           {"is", name_in(relation_names, x.is)}};
  if (x.target == kv_compare::field::value)
    out["to"] = text_of(x.value);
  else
    out["to"] = x.number;
  return out;
}

json json_of(const kv_result& x) {
  json answers = json::array();
  for (const auto& answer : x.answers) {
    json one = json::object();
    if (answer.count != 0)
      one["count"] = answer.count;
    for (const auto& kv : answer.kvs)
      one["kvs"].push_back(json_of(kv));
    answers.push_back(std::move(one));
  }
  json out{{"revision", x.revision}, {"answers", std::move(answers)}};
  if (!x.succeeded)
    out["succeeded"] = false;
  return out;
}

/// A txn is what cannot be told as a single request.
bool is_txn(const kv_call& call) {
  return call.success.size() != 1 || !call.compares.empty() || !call.failure.empty();
}

void add_call(const kv_call& call, json& line) {
  if (call.serializable)
    line["serializable"] = true;
  if (!is_txn(call)) {
    const auto& request = call.success.front();
    line[name_in(request_names, request.kind)] = json_of(request);
    return;
  }
  auto& txn = line["txn"] = json::object();
  for (const auto& x : call.compares)
    txn["compare"].push_back(json_of(x));
  for (const auto& x : call.success)
    txn["success"].push_back({{name_in(request_names, x.kind), json_of(x)}});
  for (const auto& x : call.failure)
    txn["failure"].push_back({{name_in(request_names, x.kind), json_of(x)}});
}

json json_of(const operation& x) {
  json line{{"client", x.client}, {"invoke", x.invoked}};
  if (!x.member.empty())
    line["member"] = x.member;
  add_call(x.call, line);
  if (x.result) {
    line["return"] = x.returned;
    line["result"] = json_of(*x.result);
  }
  return line;
}

json json_of(const lease_operation& x) {
  json line{{"client", x.client}, {"invoke", x.invoked}};
  line[name_in(lease_names, x.kind)] = {{"lease", x.lease.value}};
  if (x.ttl_seconds) {
    line["return"] = x.returned;
    line["ttl"] = *x.ttl_seconds;
  }
  return line;
}

constexpr std::size_t shown_bytes = 320;

std::string shown(json line) {
  std::string text = "client " + line["client"].get<std::string>() + ", invoked "
                     + line["invoke"].dump() + ", "
                     + (line.contains("return") ? "returned " + line["return"].dump()
                                                : std::string{"never answered"})
                     + ": ";
  line.erase("client");
  line.erase("invoke");
  line.erase("return");
  auto rest = line.dump();
  if (rest.size() > shown_bytes)
    rest = rest.substr(0, shown_bytes) + "...";
  return text + rest;
}

} // namespace

void write_line(std::ostream& out, const operation& x) {
  out << json_of(x).dump() << '\n';
}

void write_line(std::ostream& out, const lease_operation& x) {
  out << json_of(x).dump() << '\n';
}

std::string describe(const operation& x) {
  return shown(json_of(x));
}

std::string describe(const lease_operation& x) {
  return shown(json_of(x));
}

} // namespace troupe::sim
