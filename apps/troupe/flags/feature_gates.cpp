#include "apps/troupe/flags/feature_gates.hpp"

#include "actors/runtime/text/nearest.hpp"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/trim.hpp>
#include <utility>

namespace troupe::options {

namespace {

struct known_gate {
  std::string_view name;
  /// The gate that sets all gates of this one's stage.
  std::string_view group;
  bool has_effect;
  std::string_view deprecated_flag = {};
};

constexpr auto known_gates = std::to_array<known_gate>({
  {"CompactHashCheck", "AllAlpha", false, "experimental-compact-hash-check-enabled"},
  {"FastLeaseKeepAlive", "AllBeta", false},
  {"InitialCorruptCheck", "AllAlpha", true, "experimental-initial-corrupt-check"},
  {"LeaseCheckpoint", "AllAlpha", false, "experimental-enable-lease-checkpoint"},
  {"LeaseCheckpointPersist", "AllAlpha", false, "experimental-enable-lease-checkpoint-persist"},
  {"NonBlockingDefrag", "AllBeta", false},
  {"PriorityRequest", "AllAlpha", true},
  {"SetMemberLocalAddr", "AllAlpha", true},
  {"StopGRPCServiceOnDefrag", "AllAlpha", false, "experimental-stop-grpc-service-on-defrag"},
  {"TxnModeWriteWithSharedBuffer", "AllBeta", false,
   "experimental-txn-mode-write-with-shared-buffer"},
});

std::pair<std::string, bool> parse_gate(const std::string& text) {
  const auto equals = text.find('=');
  if (equals == std::string::npos)
    throw option_error(1, "missing bool value for " + text);
  const auto name = boost::algorithm::trim_copy(text.substr(0, equals));
  const auto value = parse_boolean(boost::algorithm::trim_copy(text.substr(equals + 1)));
  if (!value)
    throw option_error(1, "invalid value of " + name + "=" + text.substr(equals + 1));
  std::vector<std::string_view> names{"AllAlpha", "AllBeta"};
  for (const auto& gate : known_gates)
    names.push_back(gate.name);
  if (const auto close = nearest(name, names); close.empty() || close != name)
    throw option_error(1, "unrecognized feature gate: " + name
                            + (close.empty() ? "" : "; did you mean " + std::string{close} + "?"));
  return {name, *value};
}

} // namespace

feature_gates::feature_gates(const settings& given) {
  for (const auto& text : given.list("feature-gates")) {
    const auto [name, value] = parse_gate(text);
    values_[name] = value;
  }
  const bool names_persist = is_on("LeaseCheckpointPersist");
  for (const auto& gate : known_gates) {
    if (given.is_set(gate.deprecated_flag))
      values_.emplace(gate.name, given.boolean(gate.deprecated_flag));
    if (values_.contains(gate.group))
      values_.emplace(gate.name, is_on(gate.group));
  }
  if (names_persist && !is_on("LeaseCheckpoint"))
    throw option_error(1, "enabling feature gate LeaseCheckpointPersist requires enabling feature "
                          "gate LeaseCheckpoint");
}

bool feature_gates::is_on(std::string_view name) const {
  const auto found = values_.find(name);
  return found != values_.end() && found->second;
}

std::vector<std::string> feature_gates::without_effect() const {
  std::vector<std::string> result;
  for (const auto& gate : known_gates)
    if (!gate.has_effect && values_.contains(gate.name))
      result.emplace_back(gate.name);
  return result;
}

bool feature_gates::is_set_by(std::string_view flag_name) {
  return std::ranges::count(known_gates, flag_name, &known_gate::deprecated_flag) > 0;
}

} // namespace troupe::options
