#include "actors/edge/http1/byte_queue.hpp"

#include "messages/ensure.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

namespace {

// Small pieces share the memory of one of this size; larger ones are worth a piece of their own.
constexpr std::size_t piece_bytes = 4'096;

} // namespace

void byte_queue::append(std::string_view bytes) {
  if (bytes.empty())
    return;
  if (pieces_.empty() || pieces_.back().generator
      || pieces_.back().bytes.size() + bytes.size() > piece_bytes)
    pieces_.emplace_back();
  pieces_.back().bytes.append(bytes);
  bytes_ += bytes.size();
}

void byte_queue::append(std::string&& bytes) {
  if (bytes.size() < piece_bytes)
    return append(std::string_view{bytes});
  bytes_ += bytes.size();
  pieces_.push_back({.bytes = std::move(bytes)});
}

void byte_queue::append(std::shared_ptr<body_generator> generator) {
  bytes_ += generator->size();
  pieces_.push_back({.generator = std::move(generator)});
}

std::string_view byte_queue::front() const {
  if (empty() || pieces_.front().generator)
    return {};
  return std::string_view{pieces_.front().bytes}.substr(offset_);
}

void byte_queue::move_to(std::vector<char>& to, std::size_t length) {
  ensure(length <= bytes_, "no more bytes are consumed than are queued");
  while (length > 0) {
    const auto& [bytes, generator] = pieces_.front();
    const auto size = generator ? generator->size() : bytes.size();
    const auto part = std::min(length, size - offset_);
    if (generator)
      generator->generate(to, part);
    else
      to.insert(to.end(), bytes.data() + offset_, bytes.data() + offset_ + part);
    length -= part;
    bytes_ -= part;
    offset_ += part;
    if (offset_ == size) {
      pieces_.pop_front();
      offset_ = 0;
    }
  }
}

void byte_queue::clear() {
  pieces_.clear();
  offset_ = 0;
  bytes_ = 0;
}

} // namespace troupe
