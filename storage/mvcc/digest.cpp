#include "storage/mvcc/digest.hpp"

#include "messages/ensure.hpp"
#include "storage/engine/value_reference.hpp"
#include "storage/mvcc/record.hpp"
#include "storage/mvcc/store_summary.hpp"

#include <array>
#include <boost/endian/conversion.hpp>

namespace troupe::mvcc {

namespace {

static_assert(static_cast<std::size_t>(storage::family::data) == 0, "a walk begins with the keys");

using storage::hash_bytes;

template <class... Numbers>
std::uint64_t hash_of_numbers(Numbers... numbers) {
  const std::array<std::uint64_t, sizeof...(numbers)> all{
    boost::endian::native_to_little(static_cast<std::uint64_t>(numbers))...};
  return hash_bytes({reinterpret_cast<const char*>(all.data()), sizeof all});
}

// What a link of the chain is about, beside the families.
constexpr std::uint64_t erased = 1 << 8;
constexpr std::uint64_t floor_raised = 1 << 9;

/// The least key behind this one.
std::string after(std::string_view key) {
  std::string next{key};
  next += '\0';
  return next;
}

std::uint64_t hash_of(const key_value_view& kv, std::uint64_t value_hash) {
  return hash_of_numbers(hash_bytes(kv.key), value_hash, kv.create_revision, kv.mod_revision,
                         kv.version, kv.lease.value);
}

} // namespace

std::uint64_t hash_of(const key_value_view& kv) {
  return hash_of(kv, hash_bytes(kv.value));
}

std::uint64_t hash_of_version(std::string_view key, std::string_view record) {
  const auto kv = decode_version(key, record);
  const auto reference = storage::value_reference::decode(record);
  return hash_of(kv, reference ? reference->value_hash : hash_bytes(kv.value));
}

void state_digest::put(storage::family where, std::string_view key, std::string_view value) {
  records = hash_of_numbers(records, where, hash_bytes(key), hash_bytes(value));
}

void state_digest::erase(storage::family where, std::string_view key) {
  records = hash_of_numbers(records, erased | static_cast<std::uint64_t>(where), hash_bytes(key));
}

void state_digest::compact(std::int64_t floor) {
  records = hash_of_numbers(records, floor_raised, floor);
}

std::uint32_t short_hash(std::uint64_t hash) {
  return static_cast<std::uint32_t>(hash_of_numbers(hash));
}

digest_walk::digest_walk(const storage::read_view& view, std::int64_t at, scope what)
    : view_(view), at_(at), what_(what) {}

void digest_walk::step(std::size_t max_records) {
  ensure(!done(), "a finished hash scan is not resumed");
  if (family_ == static_cast<std::size_t>(storage::family::data))
    step_keys(max_records);
  else
    step_records(max_records);
}

void digest_walk::step_keys(std::size_t max_records) {
  std::size_t seen = 0;
  const auto result = view_.visit_uncached(next_, std::nullopt, at_,
                                           [&](std::string_view key, std::string_view record) {
                                             keys_ += hash_of_version(key, record);
                                             ++keys_read_;
                                             seen += 1 + (record.size() >> 10);
                                             if (seen < max_records)
                                               return true;
                                             next_ = after(key);
                                             return false;
                                           });
  ensure(result != storage::read_view::found::below_floor, "the revision stays readable");
  if (seen < max_records)
    end_family();
}

void digest_walk::step_records(std::size_t max_records) {
  std::size_t seen = 0;
  const auto where = static_cast<storage::family>(family_);
  view_.visit(where, next_, std::nullopt, [&](std::string_view key, std::string_view value) {
    if (is_member_local(where, key))
      return true;
    records_ = hash_of_numbers(records_, where, hash_bytes(key), hash_bytes(value));
    if (++seen < max_records)
      return true;
    next_ = after(key);
    return false;
  });
  if (seen < max_records)
    end_family();
}

void digest_walk::end_family() {
  next_.clear();
  family_ = what_ == scope::keys ? storage::family_count : family_ + 1;
}

} // namespace troupe::mvcc
