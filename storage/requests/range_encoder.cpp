#include "storage/requests/range_encoder.hpp"

#include "messages/ensure.hpp"

#include <algorithm>
#include <bit>
#include <google/protobuf/io/coded_stream.h>
#include <new>
#include <sys/mman.h>
#include <utility>

namespace troupe::read {

namespace {

using coded = google::protobuf::io::CodedOutputStream;

// All field numbers here are below 16, so a tag is one byte. Fields at their default are omitted.
constexpr std::size_t max_number_field_bytes = 11;

std::size_t field_size(std::int64_t number) {
  return number == 0 ? 0 : 1 + coded::VarintSize64(static_cast<std::uint64_t>(number));
}

std::size_t field_size(std::string_view bytes) {
  return bytes.empty() ? 0 : 1 + coded::VarintSize64(bytes.size()) + bytes.size();
}

std::uint8_t* write_length(std::uint8_t* to, int field, std::size_t length) {
  *to = static_cast<std::uint8_t>(field << 3 | 2);
  return coded::WriteVarint64ToArray(length, to + 1);
}

std::uint8_t* write_field(std::uint8_t* to, int field, std::int64_t number) {
  if (number == 0)
    return to;
  *to = static_cast<std::uint8_t>(field << 3);
  return coded::WriteVarint64ToArray(static_cast<std::uint64_t>(number), to + 1);
}

std::uint8_t* write_field(std::uint8_t* to, int field, std::string_view bytes) {
  if (bytes.empty())
    return to;
  return coded::WriteRawToArray(bytes.data(), static_cast<int>(bytes.size()),
                                write_length(to, field, bytes.size()));
}

} // namespace

void range_encoder::unmapper::operator()(std::uint8_t* pages) const {
  ::munmap(pages, bytes);
}

std::size_t range_encoder::add(const mvcc::key_value_view& kv, bool with_value) {
  using mvccpb::KeyValue;
  const auto value = with_value ? kv.value : std::string_view{};
  const auto size = field_size(kv.key) + field_size(kv.create_revision)
                    + field_size(kv.mod_revision) + field_size(kv.version) + field_size(value)
                    + field_size(kv.lease.value);
  auto* to = make_room(max_number_field_bytes + size);
  to = write_length(to, etcdserverpb::RangeResponse::kKvsFieldNumber, size);
  to = write_field(to, KeyValue::kKeyFieldNumber, kv.key);
  to = write_field(to, KeyValue::kCreateRevisionFieldNumber, kv.create_revision);
  to = write_field(to, KeyValue::kModRevisionFieldNumber, kv.mod_revision);
  to = write_field(to, KeyValue::kVersionFieldNumber, kv.version);
  to = write_field(to, KeyValue::kValueFieldNumber, value);
  to = write_field(to, KeyValue::kLeaseFieldNumber, kv.lease.value);
  end_ = static_cast<std::size_t>(to - buffer_.get());
  ++keys_;
  return size;
}

blob range_encoder::finish(const etcdserverpb::RangeResponse& rest, bool streamed) {
  using etcdserverpb::RangeResponse;
  auto* end = make_room(2 * max_number_field_bytes);
  end = write_field(end, RangeResponse::kMoreFieldNumber, rest.more() ? 1 : 0);
  end = write_field(end, RangeResponse::kCountFieldNumber, rest.count());
  const auto header_bytes = rest.header().ByteSizeLong();
  ensure(max_number_field_bytes + 2 + header_bytes <= header_room,
         "a response header fits its reserved space");
  auto* begin = buffer_.get() + header_room;
  if (rest.has_header()) {
    begin -= 2 + header_bytes;
    rest.header().SerializeWithCachedSizesToArray(
      write_length(begin, RangeResponse::kHeaderFieldNumber, header_bytes));
  }
  if (streamed) {
    const auto length = static_cast<std::size_t>(end - begin);
    begin -= 1 + coded::VarintSize64(length);
    write_length(begin, etcdserverpb::RangeStreamResponse::kRangeResponseFieldNumber, length);
  }
  const std::string_view bytes{reinterpret_cast<const char*>(begin),
                               static_cast<std::size_t>(end - begin)};
  auto result = bytes.size() <= kept_bytes
                  ? blob::copy_of(bytes)
                  : blob::adopt(std::shared_ptr<std::uint8_t>{std::move(buffer_)}, bytes);
  clear();
  return result;
}

void range_encoder::clear() {
  if (end_ > kept_bytes)
    buffer_.reset();
  end_ = header_room;
  keys_ = 0;
}

// Pages take memory only once they are written.
std::uint8_t* range_encoder::make_room(std::size_t bytes) {
  const auto capacity = buffer_ ? buffer_.get_deleter().bytes : 0;
  if (end_ + bytes <= capacity)
    return buffer_.get() + end_;
  const auto wanted = std::max(kept_bytes, std::bit_ceil(end_ + bytes));
  // The target is mapped first because sanitizers track mmap but not mremap.
  void* pages = ::mmap(nullptr, wanted, PROT_READ | PROT_WRITE,
                       MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (pages == MAP_FAILED)
    throw std::bad_alloc{};
  if (buffer_
      && ::mremap(buffer_.get(), capacity, wanted, MREMAP_MAYMOVE | MREMAP_FIXED, pages)
           == MAP_FAILED)
    throw std::bad_alloc{}; // The kernel may have unmapped `pages`, so they must not be freed.
  if (wanted > kept_bytes)
    ::madvise(pages, wanted, MADV_HUGEPAGE);
  [[maybe_unused]] const auto* moved = buffer_.release();
  buffer_ = mapping{static_cast<std::uint8_t*>(pages), unmapper{wanted}};
  return buffer_.get() + end_;
}

} // namespace troupe::read
