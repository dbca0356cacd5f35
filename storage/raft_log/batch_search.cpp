#include "storage/raft_log/batch_search.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace troupe::storage {

namespace {

/// Reads the records behind the first one, and steps over a bad one by the length that it claims.
void read_remains(const file& segment, const record_stamp& stamp, batch_number after,
                  batch_remains& found) {
  const auto size = segment.size();
  const auto limit = found.frame ? std::min(size, found.offset + found.frame->bytes) : size;
  std::vector<std::byte> bytes;
  for (auto at = found.offset + batch_record_bytes; at < limit; at += bytes.size()) {
    bytes.resize(record_header_bytes);
    bytes.resize(segment.read(at, bytes));
    const auto claimed = claimed_record_bytes(bytes, stamp, after);
    if (!claimed || *claimed > limit - at)
      return;
    bytes.resize(*claimed);
    segment.read(at, bytes);
    const auto record = decode_record(bytes, stamp.seed);
    if (!record)
      continue;
    if (found.number != batch_number{} && record->batch != found.number)
      return;
    found.number = record->batch;
    found.end = round_up_to_block(at + bytes.size());
    if (auto one = entry_of(*record))
      found.entries.push_back(std::move(*one));
    else if (const auto state = hard_state_of(*record))
      found.state = state;
    else
      found.entries.append_range(decompress_entries(*record, stamp));
  }
}

} // namespace

std::optional<batch_remains> find_batch(const file& segment, const record_stamp& stamp,
                                        batch_number after, std::uint64_t from, std::uint64_t to) {
  constexpr std::size_t max_piece_bytes = std::size_t{256} << 10;
  std::vector<std::byte> piece(block_bytes);
  for (auto start = from; start < to;) {
    const auto have = segment.read(start, piece);
    for (std::size_t at = 0; at + batch_record_bytes <= have; at += block_bytes) {
      const auto block = std::span{std::as_const(piece)}.first(have).subspan(at);
      batch_remains found{.offset = start + at, .end = start + at + block_bytes};
      if (const auto frame = decode_batch_frame(block, stamp); frame && frame->number > after) {
        found.frame = frame;
        found.number = frame->number;
      } else if (!claimed_record_bytes(block.subspan(batch_record_bytes), stamp, after)) {
        continue;
      }
      read_remains(segment, stamp, after, found);
      if (found.number != batch_number{})
        return found;
    }
    if (have < piece.size())
      break;
    start += have;
    piece.resize(std::min(2 * piece.size(), max_piece_bytes));
  }
  return std::nullopt;
}

} // namespace troupe::storage
