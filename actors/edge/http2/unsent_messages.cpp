#include "actors/edge/http2/unsent_messages.hpp"

#include "messages/ensure.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

namespace troupe {

namespace {

// A stream that once had many messages waiting does not keep the room for them.
constexpr std::size_t max_kept_places = 16;

} // namespace

void unsent_messages::push(blob head, blob tail, output_charge charge) {
  const auto size = head.size() + tail.size();
  ensure(size <= UINT32_MAX, "a message fits its gRPC prefix");
  add({std::move(head), std::move(tail), grpc_prefix_size + size, std::move(charge)});
}

void unsent_messages::push_bundle(blob bundle, output_charge charge) {
  const auto size = bundle.size();
  add({std::move(bundle), {}, size, std::move(charge)});
}

void unsent_messages::push_generated(std::shared_ptr<body_generator> generator,
                                     output_charge charge) {
  const auto size = generator->size();
  add({{}, {}, size, std::move(charge), std::move(generator)});
}

void unsent_messages::add(piece&& added) {
  bytes_ += added.size;
  pieces_.push_back(std::move(added));
}

std::string_view unsent_messages::piece::from(std::size_t at, std::string_view prefix) const {
  if (at < prefix.size())
    return prefix.substr(at);
  at -= prefix.size();
  return at < head.size() ? head.view().substr(at) : tail.view().substr(at - head.size());
}

std::size_t unsent_messages::move_part_to(std::vector<char>& to, std::size_t length) const {
  const auto& piece = pieces_[first_];
  if (piece.generator) {
    length = std::min(length, piece.size - offset_);
    piece.generator->generate(to, length);
    return length;
  }
  const auto message_size = piece.head.size() + piece.tail.size();
  const auto prefix = grpc_prefix(message_size);
  auto part = piece.from(offset_, {prefix.data(), piece.size - message_size}).substr(0, length);
  to.insert(to.end(), part.begin(), part.end());
  return part.size();
}

void unsent_messages::move_to(std::vector<char>& to, std::size_t length) {
  ensure(length <= bytes_, "no more bytes are consumed than are queued");
  bytes_ -= length;
  while (length > 0) {
    const auto moved = move_part_to(to, length);
    length -= moved;
    offset_ += moved;
    if (offset_ == pieces_[first_].size) {
      pieces_[first_++] = {};
      offset_ = 0;
    }
  }
  if (bytes_ == 0) {
    clear();
  } else if (first_ > max_kept_places && first_ > pieces_.size() / 2) {
    // The places of what has left: a stream whose client is always a little behind never clears.
    pieces_.erase(pieces_.begin(), pieces_.begin() + static_cast<std::ptrdiff_t>(first_));
    first_ = 0;
  }
}

void unsent_messages::clear() {
  pieces_.clear();
  if (pieces_.capacity() > max_kept_places)
    pieces_.shrink_to_fit();
  first_ = 0;
  offset_ = 0;
  bytes_ = 0;
}

} // namespace troupe
