#pragma once

#include "messages/errc.hpp"
#include "messages/proto/rpc.pb.h"
#include "storage/mvcc/source.hpp"
#include "storage/requests/answer_room.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

namespace troupe::read {

class range_encoder;

using key_value_list = google::protobuf::RepeatedPtrField<mvccpb::KeyValue>;

/// Answers a range over one source: keys, `more`, `count`, and of the header the revision, which is
/// the source's newest one also if the request asks for an older one. Costs as many keys as the
/// answer holds plus one, if the request neither sorts nor filters.
/// @pre check(request) passed; `response` is empty.
/// @returns errc::compacted or errc::future_revision by the request's revision, where 0 and below
/// mean the newest, and errc::message_too_large if there is not enough room for the keys and values
/// that have to be held. On failure `response` is unspecified.
errc evaluate(const mvcc::source& source, const etcdserverpb::RangeRequest& request,
              etcdserverpb::RangeResponse& response, answer_room& room);

/// The same, but the keys of a list that needs no sorting go to `encoder` instead of `response`.
/// @pre `encoder` is empty or null.
errc evaluate(const mvcc::source& source, const etcdserverpb::RangeRequest& request,
              etcdserverpb::RangeResponse& response, answer_room& room, range_encoder* encoder);

/// Returns a lower bound of the bytes of keys and values in the response, without building it.
/// Reads at least the keys that `evaluate` reads, unless the result reaches `enough` first.
/// @param hidden keys that do not count; may be null.
std::size_t measure(const mvcc::source& source, const etcdserverpb::RangeRequest& request,
                    std::size_t enough,
                    const std::function<bool(std::string_view key)>& hidden = nullptr);

} // namespace troupe::read
