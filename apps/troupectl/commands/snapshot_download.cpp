#include "apps/troupectl/commands/snapshot_download.hpp"

#include "apps/troupectl/progress.hpp"
#include "storage/backup/backup_format.hpp"
#include "storage/backup/sha256.hpp"

namespace troupe::ctl {

namespace {

/// Verifies a stream of bytes that ends with the SHA-256 of the bytes before.
class digest_check {
public:
  void add(std::string_view bytes) {
    bytes_ += bytes.size();
    tail_ += bytes;
    if (tail_.size() <= backup::sha256_bytes)
      return;
    const auto body = tail_.size() - backup::sha256_bytes;
    hash_.add(std::string_view{tail_}.substr(0, body));
    tail_.erase(0, body);
  }

  std::uint64_t bytes() const {
    return bytes_;
  }

  /// @throws command_failed unless the last bytes are the SHA-256 of those before.
  void finish() const {
    if (bytes_ % backup::file_alignment != backup::sha256_bytes)
      throw command_failed(exit_interrupted,
                           "sha256 checksum not found [bytes: " + std::to_string(bytes_) + "]");
    if (tail_ != hash_.digest())
      throw command_failed(
        exit_interrupted,
        "sha256 checksum mismatch: the snapshot was corrupted in transit; try again");
  }

private:
  backup::sha256 hash_;
  std::string tail_;
  std::uint64_t bytes_ = 0;
};

} // namespace

std::string download_snapshot(context& it, stream& parts, const snapshot_sink& write) {
  constexpr std::uint64_t kb = 1000;
  parts.write(pb::SnapshotRequest{});
  parts.end_writing();
  digest_check check;
  std::string version;
  progress shown(it, "kB downloaded");
  for (pb::SnapshotResponse part; parts.read(part);) {
    write(part.blob());
    check.add(part.blob());
    version = part.version();
    shown.update(static_cast<std::int64_t>(check.bytes() / kb),
                 static_cast<std::int64_t>((check.bytes() + part.remaining_bytes()) / kb));
  }
  parts.finish();
  check.finish();
  return version;
}

} // namespace troupe::ctl
