#include "actors/grpc/gunzip.hpp"

#include <algorithm>
#include <isa-l/igzip_lib.h>
#include <memory>
#include <utility>

namespace troupe {

gunzipped gunzip(std::string_view packed, std::size_t max_bytes) {
  constexpr std::size_t most_at_once = 65'536;
  // Too large for the stack of an actor.
  const auto state = std::make_unique<inflate_state>();
  isal_inflate_init(state.get());
  state->crc_flag = ISAL_GZIP;
  state->next_in = reinterpret_cast<std::uint8_t*>(const_cast<char*>(packed.data()));
  state->avail_in = static_cast<std::uint32_t>(packed.size());
  std::string bytes;
  while (state->block_state != ISAL_BLOCK_FINISH) {
    const auto before = bytes.size();
    if (before > max_bytes)
      return {gunzipped::too_large, {}};
    const auto step = std::min(4 * packed.size() + before, most_at_once);
    bytes.resize(before + step);
    state->next_out = reinterpret_cast<std::uint8_t*>(bytes.data()) + before;
    state->avail_out = static_cast<std::uint32_t>(step);
    const auto result = isal_inflate(state.get());
    bytes.resize(before + step - state->avail_out);
    const bool stuck = bytes.size() == before && state->block_state != ISAL_BLOCK_FINISH;
    if (result != ISAL_DECOMP_OK || stuck)
      return {gunzipped::damaged, {}};
  }
  if (bytes.size() > max_bytes)
    return {gunzipped::too_large, {}};
  // It is kept as it is.
  bytes.shrink_to_fit();
  return {gunzipped::whole, std::move(bytes)};
}

} // namespace troupe
