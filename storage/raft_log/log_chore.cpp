#include "storage/raft_log/log_chore.hpp"

#include "storage/fs/block_buffer.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace troupe::storage {

namespace {

constexpr std::uint64_t zeros_at_once = std::uint64_t{1} << 20;

void fill_with_zeros(file& to, std::uint64_t bytes) {
  block_buffer buffer;
  const auto zeros = buffer.obtain(std::min(bytes, zeros_at_once));
  std::ranges::fill(zeros, std::byte{});
  for (auto at = to.size(); at < bytes; at += zeros.size())
    to.write_durable(at, zeros.first(std::min<std::uint64_t>(zeros.size(), bytes - at)));
}

} // namespace

bool move_if_present(file_system& files, const std::string& from, const std::string& to) try {
  if (to.empty())
    files.remove(from);
  else
    files.rename(from, to);
  return true;
} catch (const missing_file&) {
  return false;
}

void log_chore::run() {
  const bool begun = made != nullptr;
  if (!from.empty() && !move_if_present(*files, from, to))
    (is_next ? from : to).clear();
  if (is_next) {
    try {
      if (!begun)
        made = files->open(to, from.empty() ? open_mode::create : open_mode::existing);
      fill_with_zeros(*made, from.empty() ? bytes : 0);
    } catch (const storage_error& failure) {
      if (failure.code() != errc::disk_full)
        throw;
      if (std::exchange(made, nullptr))
        move_if_present(*files, to, {});
    }
  }
  if (!begun || !made)
    files->sync_directory(directory);
}

} // namespace troupe::storage
