#pragma once

#include "storage/mvcc/snapshot.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

namespace troupe::read {

/// A view of a snapshot that never reads the disk. It serves single keys that are in memory; any
/// other read finds nothing and sets `missed`, and the caller must then discard its result.
class cached_source final : public mvcc::source {
public:
  /// @param of outlives it. @param max_bytes a larger value counts as a miss.
  cached_source(const mvcc::snapshot& of, std::size_t max_bytes) : of_(of), max_bytes_(max_bytes) {}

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
    const auto result = of_.get_cached(key, at, max_bytes_, found);
    return result ? *result : miss();
  }

  errc visit(const mvcc::key_range&, std::int64_t,
             const std::function<bool(const mvcc::key_value_view&)>&) const override {
    return miss();
  }

  errc visit_heads(const mvcc::key_range& range, std::int64_t at,
                   const mvcc::key_visitor& show) const override {
    std::optional<mvcc::key_value> found;
    const auto error = range.single() ? get(range.begin, at, found) : miss();
    if (found)
      show(found->view());
    return error;
  }

  errc count(const mvcc::key_range&, std::int64_t, std::int64_t&) const override {
    return miss();
  }

  bool missed() const {
    return missed_;
  }

private:
  errc miss() const {
    missed_ = true;
    return errc::none;
  }

  const mvcc::snapshot& of_;
  std::size_t max_bytes_;
  mutable bool missed_ = false;
};

} // namespace troupe::read
