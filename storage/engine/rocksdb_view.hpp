#pragma once

#include "storage/engine/engine.hpp"
#include "storage/engine/value_reference.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <rocksdb/db.h>
#include <string>
#include <string_view>

namespace troupe::storage {

struct rocksdb_database;
class rocksdb_value_reader;

/// Reads what is in the database now, or a snapshot of it.
class rocksdb_view final : public read_view {
public:
  /// @param fixed is released with the view; none: whatever is written meanwhile is seen.
  /// @param loads_values false in the result of `heads`, which shares the snapshot.
  rocksdb_view(const rocksdb_database& db, const rocksdb::Snapshot* fixed,
               bool loads_values = true);
  ~rocksdb_view() override;

  rocksdb_view(const rocksdb_view&) = delete;
  rocksdb_view& operator=(const rocksdb_view&) = delete;

  const read_view& heads() const override;
  found get_version(std::string_view key, std::int64_t at, std::string& value) const override;
  std::optional<found> get_cached_version(std::string_view key, std::int64_t at,
                                          std::size_t max_bytes, std::string& value) const override;
  found visit_versions(std::string_view begin, std::optional<std::string_view> end, std::int64_t at,
                       const shower& show) const override;
  found visit_known(std::span<const std::string_view> keys, std::int64_t at, bool fill_cache,
                    const shower& show) const override;
  bool get(family where, std::string_view key, std::string& value) const override;
  void visit(family where, std::string_view begin, std::optional<std::string_view> end,
             const shower& show) const override;
  std::optional<std::string> seek(family where, std::string_view begin,
                                  std::string_view end) const override;
  std::unique_ptr<read_view::walker> walk(family where) const override;
  void visit_all_versions(std::string_view begin, std::optional<std::string_view> end,
                          bool fill_cache, const version_visitor& visitor) const override;

  found visit_uncached(std::string_view begin, std::optional<std::string_view> end, std::int64_t at,
                       const shower& show) const override;

private:
  class walker;

  rocksdb::ReadOptions read_options() const;
  std::unique_ptr<rocksdb::Iterator> make_iterator(rocksdb::ReadOptions options,
                                                   family where) const;
  rocksdb::Status get(const rocksdb::ReadOptions& options, family where, std::string_view key,
                      std::string& value, std::string* written_at = nullptr) const;
  rocksdb::Status get_blob(const rocksdb::ReadOptions& options, std::string_view key,
                           const rocksdb::Slice& written_at, std::string& value) const;
  std::optional<value_reference> reference_in(std::string_view record) const;
  bool resolve(rocksdb_value_reader& values, std::string_view key, std::int64_t at,
               std::string_view& record) const;
  found visit_at(std::string_view begin, std::optional<std::string_view> end, std::int64_t at,
                 bool fill_cache, const shower& show) const;
  found scan(rocksdb::ReadOptions options, family where, std::string_view begin,
             std::optional<std::string_view> end, std::int64_t at, const shower& show) const;

  const rocksdb_database& db_;
  const rocksdb::Snapshot* const fixed_;
  /// Null in a view that loads no values.
  const std::unique_ptr<const rocksdb_view> heads_;
};

} // namespace troupe::storage
