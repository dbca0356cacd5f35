#pragma once

#include "messages/blob.hpp"
#include "messages/proto/rpc.pb.h"
#include "storage/mvcc/source.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>

namespace troupe::read {

/// Serializes a RangeResponse key by key, without a message object for each key. The buffer grows
/// by remapping its pages, so a large response is in memory once. Reusable; not thread-safe.
class range_encoder {
public:
  /// A response up to this size is copied out, and the buffer is kept for the next one.
  static constexpr std::size_t kept_bytes = std::size_t{4} << 20;

  /// Returns the size of the serialized KeyValue. @throws std::bad_alloc.
  std::size_t add(const mvcc::key_value_view& kv, bool with_value);

  /// The number of keys added since the last `clear` or `finish`.
  std::int64_t keys() const {
    return keys_;
  }

  /// Returns the bytes that protobuf would write for `rest` with the added keys, and clears the
  /// encoder. @pre `rest` has no keys.
  /// @param streamed wraps the response in a RangeStreamResponse.
  blob finish(const etcdserverpb::RangeResponse& rest, bool streamed = false);

  void clear();

private:
  /// Left free for the header, which is written last.
  static constexpr std::size_t header_room = 64;

  struct unmapper {
    std::size_t bytes;
    void operator()(std::uint8_t* pages) const;
  };

  using mapping = std::unique_ptr<std::uint8_t, unmapper>;

  /// Returns the end of the content, with room for `bytes` after it.
  std::uint8_t* make_room(std::size_t bytes);

  mapping buffer_{nullptr, unmapper{0}};
  std::size_t end_ = header_room;
  std::int64_t keys_ = 0;
};

} // namespace troupe::read
