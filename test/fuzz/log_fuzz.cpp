// Fuzzes the recovery of the Raft log. A log is refused and left unchanged, or it opens, is
// readable, and keeps its entries through an append and another start.
//
// An input is two bytes of options and then blocks. Each is a file number, a 16-bit length and that
// many bytes, and is padded with zeros.

#include "actors/sim/core/simulated_disk.hpp"
#include "messages/ensure.hpp"
#include "storage/raft_log/raft_log.hpp"
#include "storage/storage_error.hpp"
#include "test/fuzz/encoded_seeds.hpp"

#include <algorithm>
#include <cstdint>
#include <map>

namespace {

using namespace troupe;
using namespace troupe::storage;

const std::string directory = "/data/log";
const raft_log_options default_options{
  .cluster = {0xc1}, .member = {7}, .segment_bytes = 4 * block_bytes, .fill_bytes = block_bytes};

entry entry_at(log_index index, term_t term) {
  return {.id = {term, index}, .origin = {{7}, {2}, index.value}, .payload = blob{"payload"}};
}

std::map<std::string, std::string> segments_of(const sim::simulated_disk& disk) {
  std::map<std::string, std::string> files;
  for (const auto& path : disk.paths())
    if (path.ends_with(".seg"))
      files[path] = disk.contents(path);
  return files;
}

std::string encode(const sim::simulated_disk& disk) {
  std::string input(2, '\0');
  for (const auto& [path, bytes] : segments_of(disk))
    for (std::size_t offset = 0; offset < bytes.size(); offset += block_bytes) {
      auto block = bytes.substr(offset, block_bytes);
      block.resize(block.find_last_not_of('\0') + 1);
      input +=
        {static_cast<char>(parse_segment_file_name(path.substr(directory.size() + 1))->value),
         static_cast<char>(block.size() >> 8U), static_cast<char>(block.size())};
      input += block;
    }
  return input;
}

void write_files(std::string_view blocks, sim::simulated_disk& disk) {
  std::map<std::uint64_t, std::string> files;
  for (int count = 0; count < 24 && blocks.size() >= 3; ++count) {
    const auto byte = [&](std::size_t at) -> std::size_t { return blocks[at] & 0xff; };
    const auto block = blocks.substr(3, ((byte(1) * 256) + byte(2)) % (block_bytes + 1));
    files[byte(0) % 8].append(block).append(block_bytes - block.size(), '\0');
    blocks.remove_prefix(3 + block.size());
  }
  disk.make_directory(directory);
  for (const auto& [number, bytes] : files)
    disk.set_contents(directory + "/" + segment_file_name({number}), bytes);
}

void check_usable(recovered_log opened, sim::simulated_disk& disk,
                  const raft_log_options& options) {
  auto& entries = opened.entries;
  const auto first = opened.before_first.index;
  const auto last = opened.log->last();
  ensure(first + entries.size() == last.index, "the entries have no gap");
  if (!entries.empty())
    ensure(opened.log->read(first + 1, last.index + 1, UINT64_MAX) == entries,
           "a read returns the recovered entries");
  const auto added = entry_at(last.index + 1, last.term);
  opened.log->append(opened.state, std::span{&added, 1});
  opened.log.reset();
  // Without checksums, the payload of a torn batch can pass for a later batch.
  if (opened.torn_tail)
    return;
  const auto again = raft_log::open(disk, directory, options);
  ensure(again.log->last() == added.id, "an appended entry is the last one after a restart");
}

} // namespace

std::vector<std::string> encoded_seeds() {
  sim::simulated_disk disk{1};
  const auto log = raft_log::open(disk, directory, default_options).log;
  std::vector<std::string> seeds;
  for (std::uint64_t term = 1; term <= 4; ++term) {
    // The second entry of a term is replaced in the next one.
    const auto first = std::max(log->last().index, log->before_first().index + 1);
    log->append(hard_state{.term = {term}, .voted_for = {7}, .boot = {1}},
                std::vector{entry_at(first, {term}), entry_at(first + 1, {term})});
    seeds.push_back(encode(disk));
    log->close_batch();
    if (term == 2) {
      auto compressed = entry_at(log->last().index + 1, {term});
      compressed.payload = blob{std::string(block_bytes, 'x')};
      log->append(std::nullopt, std::span{&compressed, 1});
    }
    if (term == 3)
      log->skip_to({{term}, {20}});
    seeds.push_back(encode(disk));
  }
  return seeds;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 2)
    return 0;
  auto options = default_options;
  options.held = {{data[0] / 32U}, {data[0] % 32U}};
  if (data[1] % 2 == 1)
    options.accept = [](const raft_log_index&, const lost_tail&) {};
  sim::simulated_disk disk{1};
  write_files({reinterpret_cast<const char*>(data + 2), size - 2}, disk);
  const auto before = segments_of(disk);
  recovered_log opened;
  try {
    opened = raft_log::open(disk, directory, options);
  } catch (const storage_error&) {
    ensure(segments_of(disk) == before, "a refused log is unchanged");
    return 0;
  }
  // No real log gets near the end of the indexes or of the batch numbers.
  if (std::ranges::search_n(std::span{data, size}, 7, 0xff).empty())
    check_usable(std::move(opened), disk, options);
  return 0;
}
