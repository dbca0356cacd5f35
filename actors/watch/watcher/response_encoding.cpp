#include "actors/watch/watcher/response_encoding.hpp"

#include <algorithm>
#include <array>
#include <boost/container/small_vector.hpp>
#include <cstdint>
#include <google/protobuf/wire_format_lite.h>
#include <span>
#include <string>
#include <utility>

namespace troupe::watch {

namespace {

using google::protobuf::internal::WireFormatLite;

using encodings = boost::container::small_vector<const blob*, 4>;

constexpr std::size_t max_response_bytes = std::size_t{64} << 10;
/// Shorter concatenations are copied into each stream's bundle anyway.
constexpr std::size_t min_cached_bytes = 1024;

/// Null if the interest filters the event out.
const blob* encoding_of(const batch_event& event, const packed_interest& interest) {
  if (!(event.change.kind == mvcc::event::type::put ? interest.puts() : interest.deletions()))
    return nullptr;
  return interest.previous() ? &event.encoded_with_previous : &event.encoded;
}

encodings encodings_of(const watch_events& events, const packed_interest& interest,
                       event_span span) {
  encodings result;
  for (auto i = span.first; i < std::min(span.last, events.size()); ++i)
    if (const auto* encoding = encoding_of(events[i], interest))
      result.push_back(encoding);
  return result;
}

/// Empty unless the interest leaves events of several revisions.
std::vector<revision_size> revision_sizes(const watch_events& events,
                                          const packed_interest& interest, event_span span) {
  std::vector<revision_size> result;
  const auto last = std::min(span.last, events.size());
  if (events[span.first].change.at.main == events[last - 1].change.at.main)
    return result;
  result.reserve(last - span.first);
  for (auto i = span.first; i < last; ++i) {
    const auto* encoding = encoding_of(events[i], interest);
    if (encoding == nullptr)
      continue;
    if (const auto at = events[i].change.at.main; result.empty() || result.back().revision != at)
      result.push_back({at, 0});
    result.back().bytes += encoding->size();
  }
  if (result.size() < 2)
    result.clear();
  return result;
}

std::size_t bytes_of(std::span<const blob* const> parts) {
  std::size_t bytes = 0;
  for (const auto* part : parts)
    bytes += part->size();
  return bytes;
}

blob concatenated(std::span<const blob* const> parts) {
  auto whole = *parts.front();
  std::size_t joined = 1;
  for (; joined < parts.size(); ++joined) {
    auto longer = whole.joined(*parts[joined]);
    if (!longer)
      break;
    whole = std::move(*longer);
  }
  if (joined == parts.size())
    return whole;
  std::string bytes;
  bytes.reserve(bytes_of(parts));
  for (const auto* part : parts)
    bytes += part->view();
  return blob{std::move(bytes)};
}

/// How many of `parts` the next fragment takes: at least one, and no more than fit.
std::size_t fragment_length(std::span<const blob* const> parts, std::size_t head,
                            std::size_t limit) {
  std::size_t count = 1;
  auto bytes = head + parts.front()->size();
  while (count < parts.size() && bytes + parts[count]->size() < limit)
    bytes += parts[count++]->size();
  return count;
}

/// Writes an integer field, unless it has the default value. Returns the end.
std::uint8_t* write_integer(int field, std::uint64_t value, std::uint8_t* to) {
  return value == 0 ? to : WireFormatLite::WriteUInt64ToArray(field, value, to);
}

} // namespace

etcdserverpb::WatchResponse response_of(const response_identity& identity,
                                        const response_frame& frame) {
  etcdserverpb::WatchResponse response;
  auto& header = *response.mutable_header();
  header.set_cluster_id(identity.cluster.value);
  header.set_member_id(identity.member.value);
  header.set_revision(frame.revision);
  header.set_raft_term(frame.term.value);
  response.set_watch_id(frame.watch);
  response.set_fragment(frame.fragment);
  return response;
}

std::string_view encode_frame(const response_identity& identity, const response_frame& frame) {
  using etcdserverpb::ResponseHeader;
  using etcdserverpb::WatchResponse;
  // Runs once per response, so it builds no message. The header's length fits into one byte.
  thread_local std::array<std::uint8_t, 64> bytes;
  auto* const length = WireFormatLite::WriteTagToArray(
    WatchResponse::kHeaderFieldNumber, WireFormatLite::WIRETYPE_LENGTH_DELIMITED, bytes.data());
  auto* to =
    write_integer(ResponseHeader::kClusterIdFieldNumber, identity.cluster.value, length + 1);
  to = write_integer(ResponseHeader::kMemberIdFieldNumber, identity.member.value, to);
  to = write_integer(ResponseHeader::kRevisionFieldNumber,
                     static_cast<std::uint64_t>(frame.revision), to);
  to = write_integer(ResponseHeader::kRaftTermFieldNumber, frame.term.value, to);
  *length = static_cast<std::uint8_t>(to - length - 1);
  to =
    write_integer(WatchResponse::kWatchIdFieldNumber, static_cast<std::uint64_t>(frame.watch), to);
  to = write_integer(WatchResponse::kFragmentFieldNumber, frame.fragment ? 1 : 0, to);
  return {reinterpret_cast<const char*>(bytes.data()), reinterpret_cast<const char*>(to)};
}

event_span next_response(const watch_events& events, const packed_interest& interest,
                         std::size_t first) {
  if (first + 1 == events.size())
    return {first, first + 1};
  std::size_t bytes = 0;
  auto revision_start = first;
  for (auto i = first; i < events.size(); ++i) {
    if (events[i].change.at.main != events[revision_start].change.at.main)
      revision_start = i;
    if (const auto* encoding = encoding_of(events[i], interest))
      bytes += encoding->size();
    if (bytes > max_response_bytes && revision_start > first)
      return {first, revision_start};
  }
  return {first, events.size()};
}

bool encode_events(const watch_events& events, const packed_interest& interest,
                   const response_identity& identity, const response_frame& frame,
                   std::size_t fragment_bytes, watch_delivery& to, event_span span,
                   revision_grouping grouping) {
  if (events.size() == 1) {
    const auto* only = encoding_of(events[0], interest);
    if (only != nullptr)
      to.piece = {frame, *only};
    return only != nullptr;
  }
  auto all = encodings_of(events, interest, span);
  if (all.empty())
    return false;
  std::span<const blob* const> rest{all.data(), all.size()};
  auto whole = rest.size() < 2 || bytes_of(rest) < min_cached_bytes
                 ? concatenated(rest)
                 : events.batch->concatenations.get(rest, [&] { return concatenated(rest); });
  auto revisions = grouping == revision_grouping::one_response_each
                     ? revision_sizes(events, interest, span)
                     : std::vector<revision_size>{};
  // Several revisions are at most `max_response_bytes`, so none of them needs fragments.
  if (!revisions.empty() || fragment_bytes == 0 || rest.size() < 2
      || encode_frame(identity, frame).size() + whole.size() < fragment_bytes) {
    to.piece = {frame, std::move(whole), std::move(revisions)};
    return true;
  }
  auto part = frame;
  part.fragment = true;
  const auto head = encode_frame(identity, part).size();
  auto next = [&] {
    const auto count = fragment_length(rest, head, fragment_bytes);
    part.fragment = count < rest.size();
    watch_piece piece{part, whole.slice(0, bytes_of(rest.first(count)))};
    whole = whole.slice(piece.bytes.size());
    rest = rest.subspan(count);
    return piece;
  };
  to.piece = next();
  while (!rest.empty())
    to.more.push_back(next());
  return true;
}

} // namespace troupe::watch
