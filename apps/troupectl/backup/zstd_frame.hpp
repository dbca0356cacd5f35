#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

struct ZSTD_DCtx_s; // NOLINT(readability-identifier-naming)

namespace troupe::ctl {

using byte_sink = std::function<void(std::string_view bytes)>;

/// Returns some content in pieces, and then an empty one. A piece is valid until the next call.
using piece_source = std::function<std::string_view()>;

/// Compresses the content of the file `name` into one Zstandard frame. @throws command_failed
void compress_frame(const std::string& name, const piece_source& next, const byte_sink& out);

/// Decompresses one Zstandard frame, and ignores all input after an error.
class frame_decoder {
public:
  frame_decoder();

  void add(std::string_view bytes, const byte_sink& out);

  bool is_complete() const {
    return status_ == 0;
  }

private:
  std::shared_ptr<ZSTD_DCtx_s> context_;
  std::string buffer_;
  std::size_t status_ = 1;
};

} // namespace troupe::ctl
