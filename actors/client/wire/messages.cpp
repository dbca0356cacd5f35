#include "actors/client/wire/messages.hpp"

#include "messages/cluster_condition.hpp"

#include <algorithm>
#include <array>

namespace troupe::clients::wire {

template <>
struct schema<kv::condition> {
  static auto fields(const kv::condition& x) {
    using enum kv::condition::field;
    // etcd's numbers, in the order of the public enumerations.
    static constexpr std::array relations{0, 3, 2, 1};
    static constexpr std::array targets{3, 0, 1, 2, 4};
    const auto operand = [&](kv::condition::field target) {
      return x.target == target ? std::optional{x.number} : std::nullopt;
    };
    return message(relations.at(std::to_underlying(x.expected)),
                   targets.at(std::to_underlying(x.target)), x.keys.key, operand(version),
                   operand(create_revision), operand(mod_revision),
                   x.target == value ? std::optional<std::string_view>{x.text} : std::nullopt,
                   operand(lease), from{64}, x.keys.range_end);
  }
};

std::string encode(const txn_request& request) {
  auto out = encode(message(request.conditions));
  for (const auto& [field, branch] :
       {std::pair{2U, &request.on_success}, {3U, &request.on_failure}})
    for (const auto& step : *branch)
      std::visit(
        [&](const auto& x) { detail::write(field, message(from{step.index() + 1}, x), out); },
        step);
  for (const auto& condition : request.conditions)
    detail::write(txn_cluster_field, condition.cluster, out);
  return out;
}

range_request request_of(const kv::get& request) {
  return {
    {.keys = request.key, .revision = request.revision, .serializable = request.serializable}};
}

txn_request request_of(const kv::txn& request) {
  const auto convert = []<class Step>(const Step& step) -> txn_request::operation {
    if constexpr (std::is_same_v<Step, kv::get>)
      return request_of(step);
    else if constexpr (std::is_same_v<Step, kv::range>)
      return range_request{step};
    else
      return step;
  };
  txn_request result{request.conditions};
  for (const auto& step : request.on_success)
    result.on_success.push_back(std::visit(convert, step));
  for (const auto& step : request.on_failure)
    result.on_failure.push_back(std::visit(convert, step));
  return result;
}

kv::get_result result_of(const kv::get& /*request*/, range_response& response) {
  if (response.entries.empty())
    return {response.header.revision};
  return {response.header.revision, std::move(response.entries.front())};
}

kv::range_result result_of(const kv::range& request, range_response& response) {
  kv::range_result result{request.revision > 0 ? request.revision : response.header.revision,
                          std::move(response.entries), response.count};
  if (response.more && !result.entries.empty()) {
    result.next = request;
    result.next->keys.key = result.entries.back().key + '\0';
    result.next->revision = result.revision;
  }
  return result;
}

kv::txn_result result_of(const kv::txn& request, txn_response& response) {
  kv::txn_result result{response.header.revision, response.succeeded};
  const auto& steps = result.succeeded ? request.on_success : request.on_failure;
  for (std::size_t i = 0; i < std::min(steps.size(), response.responses.size()); ++i) {
    auto& [read, put, erased] = response.responses[i];
    if (std::holds_alternative<kv::put>(steps[i]))
      result.results.emplace_back(kv::put_result{put.header.revision, std::move(put.previous)});
    else if (const auto* get = std::get_if<kv::get>(&steps[i]))
      result.results.emplace_back(result_of(*get, read));
    else if (const auto* range = std::get_if<kv::range>(&steps[i]))
      result.results.emplace_back(result_of(*range, read));
    else
      result.results.emplace_back(
        kv::erase_result{erased.header.revision, erased.deleted, std::move(erased.previous)});
  }
  return result;
}

} // namespace troupe::clients::wire
