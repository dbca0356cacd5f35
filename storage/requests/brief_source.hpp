#pragma once

#include "storage/mvcc/source.hpp"

#include <cstddef>
#include <functional>
#include <limits>
#include <optional>
#include <string_view>

namespace troupe::read {

/// Up to where a read is a short one.
struct brevity {
  std::size_t keys = std::numeric_limits<std::size_t>::max();
  /// Of keys and values.
  std::size_t bytes = std::numeric_limits<std::size_t>::max();
  /// Whether `bytes` includes the values that `visit_heads` passes without reading them.
  bool counts_omitted_values = false;
};

/// Another source for a read that has to be short: it shows so much and then says that there is no
/// more. What was read from one that is `cut` counts for nothing. Keys that are only counted do not
/// count.
class brief_source final : public mvcc::source {
public:
  /// @param of outlives it.
  brief_source(const mvcc::source& of, brevity limit) : of_(of), left_(limit) {}

  std::int64_t revision() const override {
    return of_.revision();
  }

  std::int64_t compacted() const override {
    return of_.compacted();
  }

  const mvcc::skipped_revisions& skipped() const override {
    return of_.skipped();
  }

  errc get(std::string_view key, std::int64_t at,
           std::optional<mvcc::key_value>& found) const override {
    found.reset();
    if (cut_)
      return errc::none;
    const auto error = of_.get(key, at, found);
    if (found && !charge(found->key.size() + found->value.size()))
      found.reset();
    return error;
  }

  errc visit(const mvcc::key_range& range, std::int64_t at,
             const std::function<bool(const mvcc::key_value_view&)>& show) const override {
    if (cut_)
      return errc::none;
    return of_.visit(range, at, [&](const mvcc::key_value_view& kv) {
      return charge(kv.key.size() + kv.value.size()) && show(kv);
    });
  }

  errc visit_heads(const mvcc::key_range& range, std::int64_t at,
                   const mvcc::key_visitor& show) const override {
    if (cut_)
      return errc::none;
    return of_.visit_heads(range, at, [&](const mvcc::key_value_view& kv) {
      return charge(kv.key.size() + (left_.counts_omitted_values ? kv.value_bytes() : 0))
             && show(kv);
    });
  }

  errc count(const mvcc::key_range& range, std::int64_t at, std::int64_t& keys) const override {
    return cut_ ? errc::none : of_.count(range, at, keys);
  }

  /// Counts one key of this size as read. Returns false if that exceeds the limit.
  bool charge(std::size_t bytes) const {
    cut_ = cut_ || left_.keys == 0 || left_.bytes < bytes;
    if (cut_)
      return false;
    --left_.keys;
    left_.bytes -= bytes;
    return true;
  }

  /// Whether the limit on keys, rather than on bytes, was exceeded. @pre cut().
  bool cut_by_keys() const {
    return left_.keys == 0;
  }

  bool cut() const {
    return cut_;
  }

private:
  const mvcc::source& of_;
  mutable brevity left_;
  mutable bool cut_ = false;
};

} // namespace troupe::read
