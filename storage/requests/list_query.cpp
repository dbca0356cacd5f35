#include "storage/requests/list_query.hpp"

#include <algorithm>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::read {

namespace {

/// About how many keys a count reads at the two ends of its range (see count_index.hpp).
constexpr std::size_t keys_read_by_count = 256;

/// Builds one page. It reads keys in order, and starts again after each large folder.
class page_builder {
public:
  page_builder(const mvcc::source& source, const auth::range_set& readable,
               const troupepb::ListRequest& request, troupepb::ListResponse& response,
               const list_limits& limits)
      : source_(source), readable_(readable), request_(request), response_(response),
        limits_(limits), at_(request.revision() > 0 ? request.revision() : source.revision()),
        separator_(request.separator().empty() ? "/" : request.separator()),
        max_entries_(std::min(request.limit() == 0 ? limits.default_entries : request.limit(),
                              limits.max_entries)) {}

  errc build() {
    if (const auto error = source_.check(at_); error != errc::none)
      return error;
    const auto all = mvcc::key_range::with_prefix(request_.prefix());
    const bool is_first = request_.page_token().empty();
    if (const auto error = add_entries({is_first ? all.begin : request_.page_token(), all.end});
        error != errc::none || !is_first)
      return error;
    std::int64_t total = 0;
    if (!response_.next_page_token().empty()) {
      if (const auto error = add_count(all, total); error != errc::none)
        return error;
    } else {
      for (const auto& entry : response_.entries())
        total += entry.count();
    }
    response_.set_count(total);
    return errc::none;
  }

private:
  errc add_entries(mvcc::key_range rest) {
    for (;;) {
      if (const auto error = visit(rest); error != errc::none || !skip_from_)
        return error;
      auto end = mvcc::key_range::with_prefix(folder_->key()).end;
      auto keys = folder_->count();
      if (const auto error = add_count({*std::exchange(skip_from_, std::nullopt), end}, keys);
          error != errc::none)
        return error;
      folder_->set_count(keys);
      if (!end)
        return errc::none;
      rest.begin = std::move(*end);
    }
  }

  /// Passes the readable keys of `range` to `add` until it returns false.
  errc visit(const mvcc::key_range& range) {
    bool more = true;
    const auto show = [&](const mvcc::key_value_view& kv) {
      more = add(kv);
      return more;
    };
    for (const auto& granted : readable_.overlapping(range))
      if (const auto error = source_.visit_heads(intersection_of(granted, range), at_, show);
          error != errc::none || !more)
        return error;
    return errc::none;
  }

  /// Adds the number of readable keys in `range` to `total`.
  errc add_count(const mvcc::key_range& range, std::int64_t& total) const {
    for (const auto& granted : readable_.overlapping(range)) {
      std::int64_t keys = 0;
      if (const auto error = source_.count(intersection_of(granted, range), at_, keys);
          error != errc::none)
        return error;
      total += keys;
    }
    return errc::none;
  }

  /// Returns false, without adding the key, if the page ends or a folder is to be skipped.
  bool add(const mvcc::key_value_view& kv) {
    const auto bytes = kv.key.size() + kv.value_bytes();
    const bool has_read_enough =
      read_keys_ >= limits_.read_keys || read_bytes_ >= limits_.read_bytes;
    auto* entry = folder_;
    if (entry == nullptr || !kv.key.starts_with(entry->key())) {
      const auto folder = folder_of(kv.key);
      if (has_read_enough || name_bytes_ >= limits_.name_bytes
          || std::cmp_greater_equal(response_.entries_size(), max_entries_))
        return end_page_before(folder.value_or(kv.key));
      entry = add_entry(kv, folder);
    } else if (request_.sizes()) {
      if (has_read_enough)
        return end_page_before(kv.key);
    } else if (entry->count() >= limits_.walked_keys) {
      skip_from_ = kv.key;
      read_keys_ += keys_read_by_count;
      read_bytes_ += keys_read_by_count * bytes;
      return false;
    }
    entry->set_count(entry->count() + 1);
    if (request_.sizes())
      entry->set_size(entry->size() + static_cast<std::int64_t>(bytes));
    ++read_keys_;
    read_bytes_ += bytes;
    return true;
  }

  troupepb::ListEntry* add_entry(const mvcc::key_value_view& kv,
                                 std::optional<std::string_view> folder) {
    auto* entry = response_.add_entries();
    entry->set_key(std::string{folder.value_or(kv.key)});
    name_bytes_ += entry->key().size();
    folder_ = folder ? entry : nullptr;
    if (folder) {
      entry->set_folder(true);
    } else {
      entry->set_create_revision(kv.create_revision);
      entry->set_mod_revision(kv.mod_revision);
      entry->set_version(kv.version);
      entry->set_lease(kv.lease.value);
      entry->set_value_size(static_cast<std::int64_t>(kv.value_bytes()));
    }
    return entry;
  }

  /// The page token is the position at which the next page starts: a readable key or its folder.
  bool end_page_before(std::string_view position) {
    response_.set_next_page_token(std::string{position});
    return false;
  }

  /// Returns the prefix of `key` that is its folder, or none if it is listed as a key.
  std::optional<std::string_view> folder_of(std::string_view key) const {
    auto length = request_.prefix().size();
    for (auto left = std::max(request_.depth(), 1U); left > 0; --left) {
      // Unlike string_view::find, memmem takes linear time for any separator.
      const auto* found = static_cast<const char*>(
        memmem(key.data() + length, key.size() - length, separator_.data(), separator_.size()));
      if (found == nullptr)
        return std::nullopt;
      length = static_cast<std::size_t>(found - key.data()) + separator_.size();
    }
    return key.substr(0, length);
  }

  const mvcc::source& source_;
  const auth::range_set& readable_;
  const troupepb::ListRequest& request_;
  troupepb::ListResponse& response_;
  const list_limits& limits_;
  const std::int64_t at_;
  const std::string separator_;
  const std::uint32_t max_entries_;
  /// The last entry, if it is a folder.
  troupepb::ListEntry* folder_ = nullptr;
  /// The first key of `folder_` that is not counted yet, if the rest is to be skipped.
  std::optional<std::string> skip_from_;
  std::size_t name_bytes_ = 0;
  std::size_t read_keys_ = 0;
  std::size_t read_bytes_ = 0;
};

} // namespace

errc list_keys(const mvcc::source& source, const auth::range_set& readable,
               const troupepb::ListRequest& request, troupepb::ListResponse& response,
               const list_limits& limits) {
  if (!request.page_token().empty() && !request.page_token().starts_with(request.prefix()))
    return errc::invalid_page_token;
  response.mutable_header()->set_revision(source.revision());
  return page_builder{source, readable, request, response, limits}.build();
}

} // namespace troupe::read
