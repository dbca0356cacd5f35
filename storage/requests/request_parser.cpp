#include "storage/requests/request_parser.hpp"

#include "messages/proto/rpc.pb.h"

#include <algorithm>
#include <cstdint>
#include <google/protobuf/io/coded_stream.h>

namespace troupe::service {

namespace {

/// Returns the nesting of the messages that a failed parse has left, along the last operations.
int parsed_depth(const etcdserverpb::TxnRequest& txn) {
  int depth = 0;
  for (const auto* branch : {&txn.success(), &txn.failure()})
    if (!branch->empty() && branch->rbegin()->has_request_txn())
      depth = std::max(depth, 2 + parsed_depth(branch->rbegin()->request_txn()));
  return depth;
}

} // namespace

parse_result parse(google::protobuf::Message& message, std::string_view bytes) {
  if (parse_accepted(message, bytes))
    return {};
  const auto* txn = dynamic_cast<const etcdserverpb::TxnRequest*>(&message);
  const bool is_too_deep = txn != nullptr && parsed_depth(*txn) >= max_message_depth;
  return {is_too_deep ? errc::too_many_ops : errc::malformed_message, {}};
}

parse_result parse_streamed(google::protobuf::Message& message, std::string_view bytes) {
  if (parse_accepted(message, bytes))
    return {};
  return {errc::malformed_message, "grpc: failed to unmarshal the received message: proto: cannot "
                                   "parse invalid wire-format data"};
}

bool parse_accepted(google::protobuf::MessageLite& message, std::string_view bytes) {
  // The quick way knows only the default limit of 100.
  if (message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return true;
  google::protobuf::io::CodedInputStream input{reinterpret_cast<const std::uint8_t*>(bytes.data()),
                                               static_cast<int>(bytes.size())};
  input.SetRecursionLimit(max_message_depth + 1);
  return message.ParseFromCodedStream(&input) && input.ConsumedEntireMessage();
}

} // namespace troupe::service
