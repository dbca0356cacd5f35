#include "actors/api/gateway/transcoder.hpp"

#include "actors/api/gateway/json_body.hpp"
#include "actors/api/gateway/request_json.hpp"
#include "messages/ensure.hpp"
#include "messages/proto/changes.pb.h"
#include "messages/proto/diagnostics.pb.h"
#include "messages/proto/health.pb.h"
#include "messages/proto/keys.pb.h"
#include "messages/proto/members.pb.h"
#include "messages/proto/relay.pb.h"
#include "messages/proto/rpc.pb.h"
#include "messages/proto/v3election.pb.h"
#include "messages/proto/v3lock.pb.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver_util.h>
#include <utility>

namespace troupe::gateway {

namespace util = google::protobuf::util;

namespace {

constexpr const char* url_prefix = "type.googleapis.com";

std::string url_of(const google::protobuf::Descriptor& type) {
  return std::string{url_prefix} + "/" + type.full_name();
}

/// The schemas register themselves only if something of theirs is linked.
const google::protobuf::DescriptorPool& schemas() {
  ensure(v3lockpb::LockRequest::descriptor() != nullptr, "the schema of Lock is linked");
  ensure(v3electionpb::LeaderRequest::descriptor() != nullptr, "the schema of Election is linked");
  ensure(troupepb::ListRequest::descriptor() != nullptr, "the schema of Keys is linked");
  ensure(troupepb::ChangesRequest::descriptor() != nullptr, "the schema of Changes is linked");
  ensure(troupepb::ClusterStatus::descriptor() != nullptr, "the schema of Diagnostics is linked");
  ensure(troupepb::SetLeaderPriorityRequest::descriptor() != nullptr,
         "the schema of Members is linked");
  ensure(troupepb::RenewalRequest::descriptor() != nullptr, "the schema of Relay is linked");
  ensure(grpc::health::v1::HealthCheckRequest::descriptor() != nullptr,
         "the schema of Health is linked");
  return *etcdserverpb::RangeRequest::descriptor()->file()->pool();
}

/// Protobuf repeats what it could not read, which may be a secret, or megabytes.
std::string without_value(std::string error) {
  const auto begin = error.find('"');
  const auto end = error.rfind('"');
  if (begin != error.npos && end > begin)
    error.replace(begin, end + 1 - begin, "...");
  // Protobuf's text is "(FIELD): invalid value ... for type TYPE_BYTES".
  if (error.starts_with('(') && error.ends_with("TYPE_BYTES"))
    return "invalid value for field " + error.substr(1, error.find(')') - 1)
           + ": expected a base64 string";
  return error.empty() ? "invalid JSON" : error;
}

} // namespace

transcoder::transcoder() {
  const auto& pool = schemas();
  resolver_.reset(util::NewTypeResolverForDescriptorPool(url_prefix, &pool));
  for (const auto& shape : rpc_shapes()) {
    if (is_reflection(shape.method)) { // has no JSON route
      types_.emplace_back();
      continue;
    }
    auto name = std::string{shape.service} + "." + std::string{shape.name};
    const auto* method = pool.FindMethodByName(name);
    ensure(method != nullptr, "the schemas have every method");
    types_.push_back({.request = method->input_type(),
                      .answer = method->output_type(),
                      .request_url = url_of(*method->input_type()),
                      .answer_url = url_of(*method->output_type())});
  }
}

transcoder::decoded transcoder::request(rpc_method method, std::string_view json) const {
  const auto& type = types_[static_cast<std::size_t>(method)];
  auto known = read_request_json(json, *type.request);
  if (!known.error.empty())
    return {.message = {}, .error = std::move(known.error)};
  decoded result;
  auto status =
    util::JsonToBinaryString(resolver_.get(), type.request_url, known.text, &result.message);
  if (!status.ok())
    result.error = without_value(status.message().ToString());
  return result;
}

std::optional<std::string> transcoder::answer(rpc_method method, const std::string& message) const {
  util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string result;
  auto status =
    util::BinaryToJsonString(resolver_.get(), types_[static_cast<std::size_t>(method)].answer_url,
                             message, &result, options);
  if (!status.ok())
    return std::nullopt;
  return result;
}

std::shared_ptr<body_generator> transcoder::generate_answer(rpc_method method, blob message) const {
  return make_json_body(*types_[static_cast<std::size_t>(method)].answer, std::move(message));
}

} // namespace troupe::gateway
