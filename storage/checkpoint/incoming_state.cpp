#include "storage/checkpoint/incoming_state.hpp"

#include "messages/ensure.hpp"
#include "storage/checkpoint/state_files.hpp"
#include "storage/fs/crc32c.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace troupe::storage {

namespace {

constexpr std::size_t bytes_at_once = std::size_t{1} << 20;

} // namespace

incoming_state::incoming_state(file_system& files, std::string directory, bool on_demand)
    : files_(files), directory_(std::move(directory)), on_demand_(on_demand) {
  if (!on_demand)
    begin({}, {});
}

void incoming_state::begin(std::vector<snapshot_file> expected,
                           const std::set<std::uint32_t>& kept) {
  if (!created_ || on_demand_)
    files_.make_directory(directory_);
  created_ = true;
  open_.clear();
  std::set<std::string_view> staying;
  for (auto file : kept)
    staying.insert(expected.at(file).name);
  const auto is_ours = [&](const std::string& name) {
    return is_store_file(name) || std::ranges::count(expected, name, &snapshot_file::name) > 0
           || std::ranges::count(expected_, name, &snapshot_file::name) > 0;
  };
  for (const auto& name : files_.list(directory_))
    if (!staying.contains(name) && is_ours(name))
      files_.remove(path(name));
  expected_ = std::move(expected);
  for (std::uint32_t file = 0; file < expected_.size(); ++file)
    if (!kept.contains(file))
      files_.open(path(expected_[file].name), open_mode::create);
}

void incoming_state::write(std::uint32_t file, std::uint64_t offset, std::string_view bytes) {
  const auto whole = expected_.at(file).bytes;
  ensure(offset <= whole && bytes.size() <= whole - offset,
         "a snapshot chunk lies within its file");
  auto& to = open(file);
  if (offset != to.offset + to.pending.size() || to.pending.size() + bytes.size() > bytes_at_once)
    flush(to);
  if (to.pending.empty())
    to.offset = offset;
  to.pending += bytes;
}

bool incoming_state::check(std::uint32_t file) {
  const auto& expected = expected_.at(file);
  auto& written = open(file);
  flush(written);
  const auto& content = *written.content;
  const bool right = content.size() == expected.bytes && checksum_of(content) == expected.checksum;
  open_.erase(file);
  return right;
}

void incoming_state::seal() {
  open_.clear();
  files_.sync_directory(directory_);
}

incoming_state::open_file& incoming_state::open(std::uint32_t number) {
  auto& open = open_[number];
  if (!open.content)
    open.content = files_.open(path(expected_.at(number).name), open_mode::existing);
  return open;
}

void incoming_state::flush(open_file& what) {
  if (!what.pending.empty())
    what.content->write_durable(what.offset, std::as_bytes(std::span{what.pending}));
  what.pending.clear();
}

std::uint32_t checksum_of(const file& content) {
  std::vector<std::byte> block(std::size_t{1} << 20);
  std::uint32_t checksum = 0;
  for (std::uint64_t at = 0;; at += block.size()) {
    const auto read = content.read(at, block);
    checksum = crc32c(std::span{block}.first(read), checksum);
    if (read < block.size())
      return checksum;
  }
}

} // namespace troupe::storage
