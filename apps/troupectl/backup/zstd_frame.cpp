#include "apps/troupectl/backup/zstd_frame.hpp"

#include "apps/troupectl/command_line/exit.hpp"

#include <zstd.h>

namespace troupe::ctl {

void compress_frame(const std::string& name, const piece_source& next, const byte_sink& out) {
  const std::shared_ptr<ZSTD_CCtx> compressor{ZSTD_createCCtx(), ZSTD_freeCCtx};
  // The default level is three times slower on incompressible values, such as encrypted ones.
  ZSTD_CCtx_setParameter(compressor.get(), ZSTD_c_compressionLevel, 1);
  std::string buffer(ZSTD_CStreamOutSize(), '\0');
  for (bool last = false; !last;) {
    const auto content = next();
    last = content.empty();
    ZSTD_inBuffer in{content.data(), content.size(), 0};
    for (std::size_t unflushed = 1; last ? unflushed > 0 : in.pos < in.size;) {
      ZSTD_outBuffer piece{buffer.data(), buffer.size(), 0};
      unflushed =
        ZSTD_compressStream2(compressor.get(), &piece, &in, last ? ZSTD_e_end : ZSTD_e_continue);
      if (ZSTD_isError(unflushed) != 0)
        throw command_failed(exit_error,
                             "cannot compress " + name + ": " + ZSTD_getErrorName(unflushed));
      out({buffer.data(), piece.pos});
    }
  }
}

frame_decoder::frame_decoder()
    : context_(ZSTD_createDCtx(), ZSTD_freeDCtx), buffer_(ZSTD_DStreamOutSize(), '\0') {}

void frame_decoder::add(std::string_view bytes, const byte_sink& out) {
  // Zstandard consumes a frame's last byte only after it has returned all output.
  for (ZSTD_inBuffer in{bytes.data(), bytes.size(), 0};
       in.pos < in.size && ZSTD_isError(status_) == 0;) {
    ZSTD_outBuffer piece{buffer_.data(), buffer_.size(), 0};
    status_ = ZSTD_decompressStream(context_.get(), &piece, &in);
    out({buffer_.data(), piece.pos});
  }
}

} // namespace troupe::ctl
