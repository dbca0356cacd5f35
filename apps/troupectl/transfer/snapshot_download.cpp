#include "apps/troupectl/transfer/snapshot_download.hpp"

#include "apps/troupectl/progress.hpp"
#include "messages/proto/changes.pb.h"
#include "storage/backup/backup_format.hpp"
#include "storage/backup/sha256.hpp"

#include <cerrno>
#include <fcntl.h>
#include <fstream>
#include <system_error>
#include <unistd.h>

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

std::string download_snapshot(context& it, stream& parts, const snapshot_sink& write,
                              bool troupe_format) {
  constexpr std::uint64_t kib = 1024;
  troupepb::BaseRequest request;
  request.set_troupe_format(troupe_format);
  parts.write(request);
  parts.end_writing();
  digest_check check;
  std::string version;
  progress shown(it, "KiB downloaded");
  for (pb::SnapshotResponse part; parts.read(part);) {
    write(part.blob());
    check.add(part.blob());
    version = part.version();
    shown.update(static_cast<std::int64_t>(check.bytes() / kib),
                 static_cast<std::int64_t>((check.bytes() + part.remaining_bytes()) / kib));
  }
  parts.finish();
  check.finish();
  return version;
}

void save_snapshot(context& it, client& from, const std::string& path) {
  const auto check = [&](bool succeeded) {
    if (!succeeded)
      throw std::system_error{errno, std::generic_category(),
                              "cannot write the snapshot to " + path};
  };
  const int created = ::creat(path.c_str(), 0600); // a stream cannot set the mode
  check(created >= 0 && ::close(created) == 0);
  retry_expired_token([&] {
    std::ofstream file{path, std::ios::binary};
    const auto write = [&](std::string_view bytes) { check((file << bytes).flush().good()); };
    download_snapshot(it, *from.open(rpc_method::maintenance_snapshot), write, true);
  });
}

} // namespace troupe::ctl
