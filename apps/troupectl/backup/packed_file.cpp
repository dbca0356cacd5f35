#include "apps/troupectl/backup/packed_file.hpp"

#include "storage/backup/sha256.hpp"

#include <algorithm>
#include <utility>
#include <zstd.h>

namespace troupe::ctl {

namespace {

/// The magic and the format number.
constexpr std::string_view packed_preamble{"troupecb\1\0\0\0", 12};

/// Decompresses one Zstandard frame, and ignores all input after an error.
class frame_decoder {
public:
  void add(std::string_view bytes, const byte_sink& out) {
    // Zstandard consumes a frame's last byte only after it has returned all output.
    for (ZSTD_inBuffer in{bytes.data(), bytes.size(), 0};
         in.pos < in.size && ZSTD_isError(status_) == 0;) {
      ZSTD_outBuffer piece{buffer_.data(), buffer_.size(), 0};
      status_ = ZSTD_decompressStream(context_.get(), &piece, &in);
      out({buffer_.data(), piece.pos});
    }
  }

  bool is_complete() const {
    return status_ == 0;
  }

private:
  std::shared_ptr<ZSTD_DCtx> context_{ZSTD_createDCtx(), ZSTD_freeDCtx};
  std::string buffer_ = std::string(ZSTD_DStreamOutSize(), '\0');
  std::size_t status_ = 1;
};

} // namespace

void pack_stream(const std::string& name, const std::function<std::string_view()>& next,
                 const byte_sink& out) {
  backup::sha256 hash;
  hash.add(name);
  const auto emit = [&](std::string_view bytes) {
    hash.add(bytes);
    out(bytes);
  };
  emit(packed_preamble);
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
      emit({buffer.data(), piece.pos});
    }
  }
  out(hash.digest());
}

std::string pack_bytes(const std::string& name, std::string_view content) {
  std::string packed;
  pack_stream(
    name, [&] { return std::exchange(content, {}); },
    [&](std::string_view bytes) { packed += bytes; });
  return packed;
}

void unpack_file(backup_target& from, const std::string& name, const byte_sink& out) {
  constexpr std::size_t step_bytes = std::size_t{8} << 20;
  backup::sha256 hash;
  hash.add(name);
  frame_decoder decoder;
  bool known_format = false;
  bool last = false;
  for (std::uint64_t offset = 0; !last; offset += step_bytes) {
    // Reads overlap, so the last one has the whole checksum.
    const auto bytes = from.read(name, offset, step_bytes + backup::sha256_bytes);
    if (!bytes)
      throw backup_damaged("backup file " + name + " is missing");
    const std::string_view all = *bytes;
    auto body = all.substr(0, all.size() - std::min(all.size(), backup::sha256_bytes));
    hash.add(body);
    last = body.size() < step_bytes;
    if (last && all.substr(body.size()) != hash.digest())
      throw backup_damaged("backup file " + name + " is corrupt: checksum mismatch");
    if (offset == 0 && body.starts_with(packed_preamble)) {
      known_format = true;
      body.remove_prefix(packed_preamble.size());
    }
    if (known_format)
      decoder.add(body, out);
  }
  if (!known_format)
    throw backup_refused("backup file " + name + " has a newer format; use a newer troupectl");
  if (!decoder.is_complete())
    throw backup_damaged("backup file " + name + " is corrupt: cannot decompress it");
}

} // namespace troupe::ctl
