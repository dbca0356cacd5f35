#pragma once

#include "storage/engine/engine.hpp"
#include "storage/mvcc/source.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace troupe::mvcc {

/// What one version of one key adds to a hash of the key space: everything that clients see of it.
/// The same on every member, whatever machine it runs on.
std::uint64_t hash_of(const key_value_view& kv);

/// The same for a record of the column family `data`. @throws storage_error data_damaged.
std::uint64_t hash_of_version(std::string_view key, std::string_view record);

/// Hash of the state machine, kept as it changes and written in the same batch: members that have
/// applied the same entry have the same two numbers, at any time, and can tell without reading
/// anything.
///
/// Cost of a change: 40 ns for a value of 256 bytes, and nothing is read for it. What a put takes
/// away is known from the head of the key, which it needs anyway.
struct state_digest {
  /// The sum over all keys that exist now of hash_of, modulo 2^64. It does not depend on the order
  /// of changes, on history, or on compaction, only on what the keys are: so it can also be had by
  /// reading all keys (see digest_walk), and a member whose files have changed by themselves finds
  /// that out alone. A chain over the changes could not be checked against what is stored.
  std::uint64_t keys = 0;
  /// Chained over every plain record written or erased, and every rise of the floor. There nothing
  /// needs to be read to know what is replaced. It says that the same things were done, not that
  /// they are still there.
  std::uint64_t records = 0;

  /// The version `before` of a key is replaced by `after`; of either the hash, 0: none.
  void replace(std::uint64_t before, std::uint64_t after) {
    keys += after - before;
  }

  void put(storage::family where, std::string_view key, std::string_view value);
  void erase(storage::family where, std::string_view key);
  void compact(std::int64_t floor);

  friend bool operator==(const state_digest&, const state_digest&) = default;
};

using record_filter = std::function<bool(storage::family where, std::string_view key)>;

/// What fits into an answer: 32 bits of it that depend on all of them.
std::uint32_t short_hash(std::uint64_t hash);

/// Reads a store to hash it, piece by piece, so that whoever walks can do other things in between.
/// May take long in sum; holds one key in memory.
class digest_walk {
public:
  enum class scope : std::uint8_t {
    /// The keys as of a revision: ends with `state_digest::keys` of that revision, whatever was
    /// written
    /// or compacted since.
    keys,
    /// Them and the records of all other families. Those have one state only: `view` must be a
    /// snapshot for that.
    everything,
  };

  /// @param view outlives it. @param at a revision that is readable there as long as it walks.
  digest_walk(const storage::read_view& view, std::int64_t at, scope what);

  /// Reads up to `max_records` more. Each KiB of a key's value counts as one more. @pre !done().
  void step(std::size_t max_records);

  std::uint64_t keys_read() const {
    return keys_read_;
  }

  bool done() const {
    return family_ == storage::family_count;
  }

  /// @pre done().
  std::uint64_t result() const {
    return keys_ + records_;
  }

private:
  void step_keys(std::size_t max_records);
  void step_records(std::size_t max_records);
  void end_family();

  const storage::read_view& view_;
  const std::int64_t at_;
  const scope what_;
  /// The family that is being read, and the first key of it that was not.
  std::size_t family_ = 0;
  std::string next_;
  std::uint64_t keys_read_ = 0;
  std::uint64_t keys_ = 0;
  std::uint64_t records_ = 0;
};

} // namespace troupe::mvcc
