#pragma once

#include "messages/blob.hpp"
#include "messages/http.hpp"

#include <memory>

namespace google::protobuf {

class Descriptor; // NOLINT(readability-identifier-naming): protobuf's name.

} // namespace google::protobuf

namespace troupe::gateway {

/// Returns a generator of the JSON of an encoded message: the same bytes as `transcoder::answer`
/// returns, without holding them all at once. It shares `message` and scans it once for the size.
///
/// It covers the field types of the KV responses: messages, bytes, bool and 64-bit integers.
/// @returns null if the message contains any other field or is malformed.
std::shared_ptr<body_generator> make_json_body(const google::protobuf::Descriptor& type,
                                               blob message);

} // namespace troupe::gateway
