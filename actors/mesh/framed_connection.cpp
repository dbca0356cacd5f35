#include "actors/mesh/framed_connection.hpp"

#include "actors/peer/newcomer.hpp"

#include <boost/endian/conversion.hpp>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::meshes {

namespace {

/// The first eight bytes satisfy `peer::opens_a_connection`.
constexpr std::string_view greeting{"\1\0\0\0\0\0\0\1troupe mesh protocol 1\r\n",
                                    peer::header_bytes};
constexpr std::size_t size_bytes = 4;
constexpr std::size_t batch_bytes = 16 << 10;

} // namespace

framed_connection::framed_connection(peer::connection opened, std::size_t max_frame_bytes,
                                     std::function<void()> on_full)
    : descriptor_{std::move(opened.socket)},
      wire_{std::make_shared<peer::wire>(descriptor(), max_frame_bytes)},
      socket_{descriptor(), std::move(opened.tls), wire_} {
  expect(part::greeting, greeting.size());
  socket_.on_full(std::move(on_full));
  socket_.send({greeting.begin(), greeting.end()});
}

void framed_connection::expect(part next, std::size_t bytes) {
  expected_ = next;
  std::string(bytes, '\0').swap(input_);
  filled_ = 0;
}

void framed_connection::send(const frame& content) {
  const auto size = content.ByteSizeLong();
  const auto offset = batch_.size();
  batch_.resize(offset + size_bytes + size);
  auto* output = reinterpret_cast<unsigned char*>(batch_.data() + offset);
  boost::endian::store_big_u32(output, static_cast<std::uint32_t>(size));
  content.SerializeWithCachedSizesToArray(output + size_bytes);
  if (batch_.size() >= batch_bytes)
    send_batch();
}

std::optional<std::string>
framed_connection::receive(const std::function<void(frame, std::size_t)>& on_frame) {
  // Bounded, so that one fast sender does not delay the others. Buffered input must be consumed,
  // because the socket does not report it.
  for (int reads = 0; reads < 64 || socket_.has_buffered_input(); ++reads) {
    const auto moved = socket_.read(std::span{input_}.subspan(filled_));
    if (!moved)
      return is_greeted() ? "the connection was closed"
                          : "the connection was closed before the greeting; check the TLS settings";
    if (*moved == 0)
      break;
    filled_ += *moved;
    if (filled_ < input_.size())
      continue;
    if (expected_ == part::size) {
      const auto size =
        boost::endian::load_big_u32(reinterpret_cast<unsigned char*>(input_.data()));
      if (size == 0 || !wire_->admit(size))
        return "a frame is empty or exceeds max_message_bytes";
      expect(part::body, size);
      continue;
    }
    frame content;
    if (is_greeted() ? !content.ParseFromString(input_) : input_ != greeting)
      return "the other end does not speak mesh protocol 1";
    if (is_greeted())
      on_frame(std::move(content), input_.size());
    expect(part::size, size_bytes);
  }
  return std::nullopt;
}

} // namespace troupe::meshes
