#include "apps/troupe-bench/load/object_text.hpp"

#include <algorithm>
#include <gtest/gtest.h>
#include <lz4.h>
#include <map>
#include <memory>
#include <utility>
#include <zstd.h>

namespace troupe::bench {
namespace {

constexpr std::uint64_t sample_objects = 1200;

/// Compressed size divided by raw size.
struct ratios {
  double lz4, zstd;
};

/// Adds up the sizes of values that are compressed one at a time.
class compression_meter {
public:
  void add(const std::string& value, const std::string& dictionary = "") {
    std::string packed(2 * value.size(), '\0');
    raw_ += static_cast<double>(value.size());
    LZ4_loadDict(lz4_.get(), dictionary.data(), static_cast<int>(dictionary.size()));
    const auto size = static_cast<int>(value.size());
    packed_.lz4 +=
      dictionary.empty()
        ? LZ4_compress_default(value.data(), packed.data(), size, 2 * size)
        : LZ4_compress_fast_continue(lz4_.get(), value.data(), packed.data(), size, 2 * size, 1);
    packed_.zstd += static_cast<double>(
      ZSTD_compress_usingDict(zstd_.get(), packed.data(), packed.size(), value.data(), value.size(),
                              dictionary.data(), dictionary.size(), 1));
  }

  ratios result() const {
    return {packed_.lz4 / raw_, packed_.zstd / raw_};
  }

private:
  std::unique_ptr<LZ4_stream_t, decltype(&LZ4_freeStream)> lz4_{LZ4_createStream(), LZ4_freeStream};
  std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> zstd_{ZSTD_createCCtx(), ZSTD_freeCCtx};
  double raw_ = 0;
  ratios packed_{};
};

struct compression {
  ratios alone, in_blocks, against_previous;
};

compression compression_of(const object_text& text) {
  const key_space keys{"objects/", 32, 0};
  std::map<std::string, std::string> store;
  compression_meter alone;
  compression_meter against_previous;
  for (std::uint64_t number = 0; number < sample_objects; ++number) {
    const auto& value = store[keys.key(number)] = text.value(keys.position(number), 2);
    alone.add(value);
    against_previous.add(value, text.value(keys.position(number), 1));
  }
  compression_meter in_blocks;
  std::string block;
  for (const auto& [key, value] : store)
    if (block.append(value).size() == 12 * text.size())
      in_blocks.add(std::exchange(block, {}));
  return {alone.result(), in_blocks.result(), against_previous.result()};
}

/// `real` is a row of the table in docs/reference/benchmarks.md.
void expect_within_a_fifth(const object_profile& profile, std::uint64_t size,
                           const compression& real) {
  const auto generated = compression_of({profile, sample_objects, size, true});
  for (const auto measure :
       {&compression::alone, &compression::in_blocks, &compression::against_previous})
    for (const auto codec : {&ratios::lz4, &ratios::zstd})
      EXPECT_NEAR(generated.*measure.*codec, real.*measure.*codec, real.*measure.*codec / 5)
        << size << " bytes";
}

TEST(object_text, pods_compress_as_real_ones_do) {
  for (const std::uint64_t size : {5000U, 10'000U})
    expect_within_a_fifth(pod_profile, size, {{0.394, 0.313}, {0.100, 0.063}, {0.039, 0.032}});
}

TEST(object_text, nodes_compress_as_real_ones_do) {
  expect_within_a_fifth(node_profile, 8000, {{0.544, 0.409}, {0.183, 0.112}, {0.044, 0.029}});
}

TEST(object_text, leases_compress_as_real_ones_do) {
  for (const std::uint64_t size : {485U, 500U})
    expect_within_a_fifth(lease_profile, size, {{0.754, 0.697}, {0.284, 0.200}, {0.049, 0.065}});
}

TEST(object_text, events_compress_as_real_ones_do) {
  expect_within_a_fifth(event_profile, 700, {{0.766, 0.654}, {0.241, 0.178}, {0.042, 0.045}});
}

TEST(object_text, random_values_do_not_compress) {
  const auto random = compression_of({pod_profile, sample_objects, 1000, false});
  for (const auto each : {random.alone, random.in_blocks, random.against_previous})
    EXPECT_GE(std::min(each.lz4, each.zstd), 1);
}

TEST(object_text, a_value_starts_with_the_id_of_its_version) {
  for (const bool compresses : {false, true})
    for (const std::uint64_t size : {3U, 1703U}) {
      const object_text text{pod_profile, 1, size, compresses};
      EXPECT_EQ(text.value(7, 1).size(), size);
      EXPECT_TRUE(text.value(7, 1).starts_with(text.id(7, 1)));
      EXPECT_NE(text.id(7, 1), text.id(7, 2));
    }
}

} // namespace
} // namespace troupe::bench
