#include "storage/checkpoint/state_listing.hpp"

#include "storage/fs/crc32c.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace troupe::storage {

namespace {

constexpr std::uint64_t piece_bytes = std::uint64_t{1} << 20;

} // namespace

state_listing::state_listing(state_files& from, std::string checkpoint,
                             const std::vector<stored_file>& recorded)
    : from_(from), checkpoint_(std::move(checkpoint)), files_(from.list(checkpoint_)) {
  for (const auto& file : recorded)
    if (file.checksum)
      recorded_[file.path.substr(file.path.rfind('/') + 1)] = *file.checksum;
}

bool state_listing::advance(std::uint64_t bytes) {
  while (file_ < files_.size()) {
    auto& file = files_[file_];
    const auto known = recorded_.find(file.name);
    if (known != recorded_.end())
      file.checksum = known->second;
    if (offset_ == file.bytes || known != recorded_.end()) {
      ++file_;
      offset_ = 0;
      continue;
    }
    if (bytes == 0)
      return false;
    const auto size = std::min({bytes, file.bytes - offset_, piece_bytes});
    const auto piece =
      from_.read(checkpoint_, file.name, offset_, static_cast<std::uint32_t>(size));
    file.checksum = crc32c(std::as_bytes(std::span{piece}), file.checksum);
    offset_ += size;
    bytes -= size;
  }
  return true;
}

} // namespace troupe::storage
