#include "actors/edge/reflection.hpp"

#include "actors/grpc/status_table.hpp"
#include "messages/ensure.hpp"
#include "messages/proto/changes.pb.h"
#include "messages/proto/diagnostics.pb.h"
#include "messages/proto/health.pb.h"
#include "messages/proto/keys.pb.h"
#include "messages/proto/members.pb.h"
#include "messages/proto/reflection.pb.h"
#include "messages/proto/relay.pb.h"
#include "messages/proto/v3election.pb.h"
#include "messages/proto/v3lock.pb.h"

#include <algorithm>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace troupe {

namespace {

using google::protobuf::FileDescriptor;
using google::protobuf::FileDescriptorProto;
using reflection::ServerReflectionRequest;
using reflection::ServerReflectionResponse;

/// Returns reflection.proto as the file of grpc.reflection.`version`.
FileDescriptorProto reflection_schema(const std::string& version) {
  FileDescriptorProto file;
  ServerReflectionRequest::descriptor()->file()->CopyTo(&file);
  const auto old_prefix = "." + file.package();
  file.set_name("grpc/reflection/" + version + "/reflection.proto");
  file.set_package("grpc.reflection." + version);
  const auto rename = [&](std::string* type) {
    type->replace(0, old_prefix.size(), "." + file.package());
  };
  for (auto& message : *file.mutable_message_type())
    for (auto& field : *message.mutable_field())
      if (field.has_type_name())
        rename(field.mutable_type_name());
  auto* method = file.mutable_service(0)->mutable_method(0);
  rename(method->mutable_input_type());
  rename(method->mutable_output_type());
  return file;
}

/// Appends `file` and then its transitive dependencies, each once.
void collect_files(const FileDescriptor* file, std::vector<const FileDescriptor*>& files) {
  if (std::ranges::find(files, file) != files.end())
    return;
  files.push_back(file);
  for (int i = 0; i < file->dependency_count(); ++i)
    collect_files(file->dependency(i), files);
}

blob error_response(grpc_code code, const char* text) {
  ServerReflectionResponse response;
  response.mutable_error_response()->set_error_code(static_cast<int>(code));
  response.mutable_error_response()->set_error_message(text);
  return blob{response.SerializeAsString()};
}

/// The public part of the generated descriptor pool, which also has the storage formats and the
/// schemas of a program that embeds a node. Large responses are serialized once and shared, so a
/// flood of small requests costs little memory.
class public_schemas {
public:
  public_schemas() {
    copy(v3lockpb::LockRequest::descriptor()->file());
    copy(v3electionpb::LeaderRequest::descriptor()->file());
    copy(troupepb::ListRequest::descriptor()->file());
    copy(troupepb::ChangesRequest::descriptor()->file());
    copy(troupepb::ClusterStatus::descriptor()->file());
    copy(troupepb::SetLeaderPriorityRequest::descriptor()->file());
    copy(troupepb::RenewalRequest::descriptor()->file());
    copy(grpc::health::v1::HealthCheckRequest::descriptor()->file());
    add(reflection_schema("v1"));
    add(reflection_schema("v1alpha"));
    std::set<std::string> names;
    for (const auto& shape : rpc_shapes())
      names.emplace(shape.service);
    ServerReflectionResponse response;
    for (const auto& name : names)
      response.mutable_list_services_response()->add_service()->set_name(name);
    services_ = blob{response.SerializeAsString()};
  }

  /// Returns a serialized ServerReflectionResponse that has only `message_response`.
  blob respond(const ServerReflectionRequest& request) const {
    switch (request.message_request_case()) {
    case ServerReflectionRequest::kListServices:
      return services_;
    case ServerReflectionRequest::kFileByFilename:
      return describe(pool_.FindFileByName(request.file_by_filename()), "file not found");
    case ServerReflectionRequest::kFileContainingSymbol:
      return describe(pool_.FindFileContainingSymbol(request.file_containing_symbol()),
                      "symbol not found");
    case ServerReflectionRequest::kFileContainingExtension:
      return error_response(grpc_code::not_found, "extension not found");
    case ServerReflectionRequest::kAllExtensionNumbersOfType:
      return list_extensions(request.all_extension_numbers_of_type());
    default:
      return error_response(grpc_code::invalid_argument, "message_request is not set");
    }
  }

private:
  void copy(const FileDescriptor* generated) {
    if (pool_.FindFileByName(generated->name()) != nullptr)
      return;
    for (int i = 0; i < generated->dependency_count(); ++i)
      copy(generated->dependency(i));
    FileDescriptorProto schema;
    generated->CopyTo(&schema);
    add(schema);
  }

  void add(const FileDescriptorProto& schema) {
    const auto* file = pool_.BuildFile(schema);
    ensure(file != nullptr, "the public schemas are valid");
    std::vector<const FileDescriptor*> files;
    collect_files(file, files);
    ServerReflectionResponse response;
    for (const auto* each : files) {
      FileDescriptorProto description;
      each->CopyTo(&description);
      each->CopyJsonNameTo(&description);
      response.mutable_file_descriptor_response()->add_file_descriptor_proto(
        description.SerializeAsString());
    }
    files_.emplace(file->name(), blob{response.SerializeAsString()});
  }

  blob describe(const FileDescriptor* file, const char* if_missing) const {
    return file != nullptr ? files_.at(file->name())
                           : error_response(grpc_code::not_found, if_missing);
  }

  /// The list is always empty: the schemas are proto3.
  blob list_extensions(const std::string& type) const {
    if (pool_.FindMessageTypeByName(type) == nullptr)
      return error_response(grpc_code::not_found, "type not found");
    ServerReflectionResponse response;
    response.mutable_all_extension_numbers_response()->set_base_type_name(type);
    return blob{response.SerializeAsString()};
  }

  google::protobuf::DescriptorPool pool_;
  std::map<std::string, blob> files_;
  blob services_;
};

rpc_answer answer_reflection_request(const call_event& event) {
  // Never freed: an embedded node may outlive static objects.
  static const auto* const schemas = new public_schemas;
  ServerReflectionResponse echo;
  auto& request = *echo.mutable_original_request();
  const auto body = event.body.view();
  if (!request.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return refuse_with(event.call, errc::malformed_message);
  echo.set_valid_host(request.host());
  rpc_answer answer{.call = event.call, .has_message = true, .wants_writable = false};
  answer.tail = schemas->respond(request);
  auto start = echo.SerializeAsString();
  // The output budget counts only the tail of a message that has one.
  constexpr std::size_t max_uncounted_bytes = 512;
  if (start.size() > max_uncounted_bytes)
    start += std::exchange(answer.tail, {}).view();
  answer.message = blob{std::move(start)};
  return answer;
}

} // namespace

std::vector<rpc_answer> answer_reflection_calls(std::vector<call_event>& calls) {
  std::vector<rpc_answer> answers;
  std::erase_if(calls, [&](const call_event& event) {
    if (!is_reflection(event.method))
      return false;
    if (event.kind == call_event::what::message)
      answers.push_back(answer_reflection_request(event));
    else if (event.kind == call_event::what::half_close)
      answers.push_back({.call = event.call, .ends = true});
    return true;
  });
  return answers;
}

} // namespace troupe
