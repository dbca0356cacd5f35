#include "apps/troupectl/statefulset/member_set.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <iterator>
#include <sstream>
#include <utility>

namespace troupe::ctl {

namespace {

using json_path = nlohmann::json::json_pointer;

bool is_terminating(const nlohmann::json& object) {
  return object.contains(json_path{"/metadata/deletionTimestamp"});
}

std::set<std::size_t> parse_ordinals(const std::string& text) {
  std::istringstream words{text};
  return {std::istream_iterator<std::size_t>{words}, std::istream_iterator<std::size_t>{}};
}

} // namespace

member_set::member_set(kubernetes_api api, std::string name, std::size_t founding_pods)
    : api_(std::move(api)), name_(std::move(name)), founding_pods_(founding_pods) {}

std::optional<std::size_t> member_set::wanted_size() const {
  const auto object = api_.get("apis/apps/v1", "/statefulsets/" + name_);
  const auto replicas = object.value(json_path{"/spec/replicas"}, std::size_t{0});
  // A deleted namespace keeps its StatefulSet until the pods are gone.
  if (replicas == 0 || is_terminating(object) || is_terminating(api_.get("api/v1", "")))
    return std::nullopt;
  return std::max(replicas, founding_pods_);
}

std::string member_set::rollout_revision() const {
  const auto object = api_.get("apis/apps/v1", "/statefulsets/" + name_);
  const auto number = [&](const char* path) { return object.value(json_path{path}, 0); };
  if (number("/status/updatedReplicas") == number("/status/replicas")
      || number("/spec/updateStrategy/rollingUpdate/partition") > 0
      || object.value(json_path{"/spec/updateStrategy/type"}, "") == "OnDelete")
    return {};
  return object.value(json_path{"/status/updateRevision"}, "");
}

member_pod member_set::pod(std::size_t ordinal) const {
  const auto object = api_.get("api/v1", "/pods/" + pod_name(ordinal));
  const auto conditions = object.value(json_path{"/status/conditions"}, nlohmann::json::array());
  const auto is_ready = [](const nlohmann::json& condition) {
    return condition.value("type", "") == "Ready" && condition.value("status", "") == "True";
  };
  const auto containers =
    object.value(json_path{"/status/containerStatuses"}, nlohmann::json::array());
  const auto is_running = [](const nlohmann::json& container) {
    return container.contains(json_path{"/state/running"});
  };
  return {.ip = object.value(json_path{"/status/podIP"}, ""),
          .terminating = is_terminating(object),
          .uid = object.value(json_path{"/metadata/uid"}, ""),
          .revision = object.value(json_path{"/metadata/labels/controller-revision-hash"}, ""),
          .running = !containers.empty() && std::ranges::all_of(containers, is_running),
          .ready = std::ranges::any_of(conditions, is_ready)};
}

std::string member_set::pod_name(std::size_t ordinal) const {
  return fmt::format("{}-{}", name_, ordinal);
}

member_ordinals member_set::recorded_members() const {
  const auto data = recorded_data();
  return {parse_ordinals(data.value("voters", "")), parse_ordinals(data.value("learners", ""))};
}

void member_set::record(const member_ordinals& members, const std::string& first_peer_url) const {
  const nlohmann::json data{{"state", "existing"},
                            {"first-peer-url", first_peer_url},
                            {"voters", fmt::format("{}", fmt::join(members.voters, " "))},
                            {"learners", fmt::format("{}", fmt::join(members.learners, " "))}};
  if (recorded_data() != data)
    api_.apply_config_map(name_ + "-bootstrap", data);
}

nlohmann::json member_set::recorded_data() const {
  return api_.get("api/v1", "/configmaps/" + name_ + "-bootstrap")
    .value("data", nlohmann::json::object());
}

} // namespace troupe::ctl
