#pragma once

#include "actors/edge/http2/http2_stream.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <nghttp2/nghttp2.h>
#include <span>
#include <vector>

namespace troupe {

/// Owns the open streams of one HTTP/2 connection, and keeps closed ones for reuse.
class http2_stream_table {
public:
  /// Each open stream is the user data of its counterpart in `session`.
  explicit http2_stream_table(nghttp2_session* session) : session_(session) {}
  http2_stream_table(const http2_stream_table&) = delete;
  http2_stream_table& operator=(const http2_stream_table&) = delete;

  ~http2_stream_table() {
    for (auto* s : open_)
      delete s;
  }

  /// Returns null if the stream is not open.
  http2_stream* find(std::int32_t id) const {
    return static_cast<http2_stream*>(nghttp2_session_get_stream_user_data(session_, id));
  }

  /// Valid until the next `add` or `remove`.
  std::span<http2_stream* const> all() const {
    return open_;
  }

  http2_stream& add(std::int32_t id) {
    std::unique_ptr<http2_stream> fresh;
    if (spare_.empty()) {
      fresh = std::make_unique<http2_stream>();
    } else {
      fresh = std::move(spare_.back());
      spare_.pop_back();
    }
    fresh->id = id;
    fresh->position = open_.size();
    open_.push_back(fresh.get());
    nghttp2_session_set_stream_user_data(session_, id, fresh.get());
    return *fresh.release();
  }

  /// Resets or destroys `s`.
  void remove(http2_stream& s) {
    nghttp2_session_set_stream_user_data(session_, s.id, nullptr);
    open_[s.position] = open_.back();
    open_[s.position]->position = s.position;
    open_.pop_back();
    std::unique_ptr<http2_stream> owner{&s};
    if (spare_.size() < max_spare_streams) {
      owner->reset();
      spare_.push_back(std::move(owner));
    }
  }

private:
  static constexpr std::size_t max_spare_streams = 128;

  nghttp2_session* session_;
  std::vector<http2_stream*> open_;
  std::vector<std::unique_ptr<http2_stream>> spare_;
};

} // namespace troupe
