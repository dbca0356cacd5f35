#include "storage/etcd/bbolt_reader.hpp"

#include "storage/storage_error.hpp"

#include <algorithm>
#include <bit>
#include <cstring>
#include <optional>
#include <ranges>
#include <utility>

namespace troupe::etcd {

namespace {

using storage::storage_error;

static_assert(std::endian::native == std::endian::little, "pages are copied into structs");

constexpr std::size_t max_depth = 64;
/// etcd has ten.
constexpr std::size_t max_buckets = 1000;
constexpr std::uint32_t big_endian_magic = 0xEDDA0CED;

template <class Struct>
Struct load(std::string_view bytes) {
  Struct value;
  std::memcpy(&value, &bytes.front(), sizeof value);
  return value;
}

/// The meta pages that have the magic number: page 0, and page 1 for every possible page size.
std::vector<std::pair<std::uint64_t, bbolt::meta>> meta_candidates(const input_file& file) {
  std::vector<std::pair<std::uint64_t, bbolt::meta>> found;
  for (std::uint64_t offset = 0;
       offset <= bbolt::max_page_bytes
       && offset + sizeof(bbolt::page_header) + sizeof(bbolt::meta) <= file.size();
       offset = std::max<std::uint64_t>(2 * offset, bbolt::min_page_bytes)) {
    std::string bytes;
    file.append(offset + sizeof(bbolt::page_header), sizeof(bbolt::meta), bytes);
    const auto meta = load<bbolt::meta>(bytes);
    if (meta.magic == bbolt::magic || meta.magic == big_endian_magic)
      found.emplace_back(offset, meta);
  }
  return found;
}

/// Returns the valid meta page with the higher transaction id.
bbolt::meta newest_meta(const input_file& file) {
  const auto candidates = meta_candidates(file);
  if (candidates.empty())
    throw storage_error{errc::data_foreign, file.path() + " is not an etcd database or snapshot"};
  std::optional<bbolt::meta> newest;
  for (const auto& [offset, meta] : candidates) {
    const bool valid = meta.magic == bbolt::magic && meta.version == bbolt::version
                       && meta.checksum == bbolt::checksum_of(meta)
                       && (offset == 0 || offset == meta.page_bytes);
    // Once the page size is known, a match at another offset is part of a user's value.
    if (valid && (!newest || (meta.page_bytes == newest->page_bytes && meta.txid > newest->txid)))
      newest = meta;
  }
  if (newest)
    return *newest;
  const auto& first = candidates.front().second;
  if (first.magic == big_endian_magic)
    throw storage_error{errc::data_foreign,
                        file.path()
                          + " was written on a big-endian machine, which is not supported; copy "
                            "the keys with make-mirror instead"};
  if (first.version > bbolt::version && first.checksum == bbolt::checksum_of(first))
    throw storage_error{errc::data_newer, file.path() + " has the unsupported bbolt format "
                                            + std::to_string(first.version)};
  file.fail_damaged("neither meta page is valid");
}

bbolt::meta checked_meta(const input_file& file) {
  const auto meta = newest_meta(file);
  if (!std::has_single_bit(meta.page_bytes) || meta.page_bytes < bbolt::min_page_bytes
      || meta.page_bytes > bbolt::max_page_bytes)
    file.fail_damaged("invalid page size " + std::to_string(meta.page_bytes));
  if (meta.pages > file.size() / meta.page_bytes)
    throw storage_error{errc::data_damaged, file.path() + " is truncated: it has "
                                              + std::to_string(file.size() / meta.page_bytes)
                                              + " of " + std::to_string(meta.pages) + " pages"};
  if (meta.root.root == 0)
    file.fail_damaged("there is no root page");
  return meta;
}

} // namespace

bool bbolt_reader::recognizes(const input_file& file) {
  return !meta_candidates(file).empty();
}

bbolt_reader::bbolt_reader(const std::string& path) : file_(path), meta_(checked_meta(file_)) {
  const auto seen = std::make_shared<std::vector<bool>>(meta_.pages);
  for (cursor root{*this, bbolt::bytes_of(meta_.root), bbolt::bucket_flag, seen}; root.next();) {
    if (root.value().size() < sizeof(bbolt::bucket_header)
        || root.value().size() > meta_.page_bytes)
      file_.fail_damaged("a bucket header has an invalid size");
    if (buckets_.size() == max_buckets)
      throw storage_error{errc::data_foreign, path + " has too many buckets for an etcd database"};
    buckets_.emplace(root.key(), root.value());
  }
  root_pages_ = std::move(*seen);
}

std::vector<std::string> bbolt_reader::bucket_names() const {
  return {std::from_range, std::views::keys(buckets_)};
}

bbolt_reader::cursor bbolt_reader::open(std::string_view bucket) const {
  const auto found = buckets_.find(bucket);
  return {*this, found == buckets_.end() ? std::string_view{} : found->second, 0,
          std::make_shared<std::vector<bool>>(root_pages_)};
}

void bbolt_reader::visit_buckets(
  const std::function<void(std::string_view, cursor&)>& visit) const {
  const auto seen = std::make_shared<std::vector<bool>>(root_pages_);
  for (const auto& [name, header] : buckets_) {
    cursor records{*this, header, 0, seen};
    visit(name, records);
  }
}

bbolt_reader::cursor::cursor(const bbolt_reader& reader, std::string_view bucket,
                             std::uint32_t flags, page_set seen)
    : reader_(reader), flags_(flags), seen_(std::move(seen)) {
  if (bucket.empty())
    return;
  if (const auto root = load<bbolt::bucket_header>(bucket).root; root != 0) {
    descend(root);
    return;
  }
  const auto page = bucket.substr(sizeof(bbolt::bucket_header));
  if (page.size() < sizeof(bbolt::page_header))
    fail(0, "is truncated");
  auto header = load<bbolt::page_header>(page);
  header.id = 0;
  if (header.kind != bbolt::leaf_page)
    fail(0, "is not a leaf");
  path_.push_back({.header = header, .size = page.size(), .loaded = std::string{page}});
}

bool bbolt_reader::cursor::next() {
  while (!path_.empty()) {
    auto& top = path_.back();
    if (top.next_element == top.header.count) {
      path_.pop_back();
      continue;
    }
    const auto offset = sizeof(bbolt::page_header) + bbolt::element_bytes * top.next_element++;
    const auto element = slice(top, offset, bbolt::element_bytes);
    if (top.header.kind == bbolt::branch_page) {
      const auto branch = load<bbolt::branch_element>(element);
      const auto key = slice(top, offset + branch.position, branch.key_bytes);
      check_key(top, key);
      lower_bound_ = key;
      descend(branch.child);
      continue;
    }
    const auto leaf = load<bbolt::leaf_element>(element);
    if (leaf.flags == bbolt::bucket_flag && flags_ == 0)
      throw storage_error{errc::data_foreign,
                          reader_.file_.path() + " is not an etcd database: it has nested buckets"};
    if (leaf.flags != flags_)
      fail(top.header.id, "has an element with invalid flags");
    const auto record =
      slice(top, offset + leaf.position, std::uint64_t{leaf.key_bytes} + leaf.value_bytes);
    check_key(top, record.substr(0, leaf.key_bytes));
    key_ = record.substr(0, leaf.key_bytes);
    value_ = record.substr(leaf.key_bytes);
    return true;
  }
  return false;
}

void bbolt_reader::cursor::descend(std::uint64_t page) {
  const auto& meta = reader_.meta_;
  if (page < bbolt::first_data_page || page >= meta.pages)
    reader_.file_.fail_damaged("page " + std::to_string(page) + " is outside the pages in use");
  if (path_.size() == max_depth)
    fail(page, "is too deep in its tree");
  node child;
  reader_.file_.append(page * meta.page_bytes, meta.page_bytes, child.loaded);
  const auto header = child.header = load<bbolt::page_header>(child.loaded);
  if (header.id != page)
    fail(page, "has the id " + std::to_string(header.id));
  if (header.kind != bbolt::leaf_page && header.kind != bbolt::branch_page)
    fail(page, "is neither a branch nor a leaf");
  if (header.kind == bbolt::branch_page && header.count == 0)
    fail(page, "is a branch without children");
  if (header.overflow >= meta.pages - page)
    fail(page, "extends beyond the pages in use");
  for (auto id = page; id <= page + header.overflow; ++id) {
    if ((*seen_)[id])
      fail(id, "is referenced twice");
    (*seen_)[id] = true;
  }
  child.size = (std::uint64_t{header.overflow} + 1) * meta.page_bytes;
  bytes_read_ += child.size;
  path_.push_back(std::move(child));
}

/// Loads on demand, so that a corrupt overflow count does not decide how much memory is allocated.
std::string_view bbolt_reader::cursor::slice(node& from, std::uint64_t offset,
                                             std::uint64_t bytes) const {
  constexpr std::uint64_t readahead_bytes = 64 << 10;
  if (offset + bytes > from.size)
    fail(from.header.id, "has an element that extends beyond its end");
  if (const auto loaded = from.loaded.size(); offset + bytes > loaded)
    reader_.file_.append(from.header.id * reader_.meta_.page_bytes + loaded,
                         std::min(from.size, offset + bytes + readahead_bytes) - loaded,
                         from.loaded);
  return std::string_view{from.loaded}.substr(offset, bytes);
}

void bbolt_reader::cursor::check_key(const node& in, std::string_view key) const {
  if (key.empty() || key.size() > bbolt::max_key_bytes)
    fail(in.header.id, "has a key of invalid length");
  if (key <= key_ || key < lower_bound_)
    fail(in.header.id, "has keys out of order");
}

void bbolt_reader::cursor::fail(std::uint64_t page, const std::string& what) const {
  reader_.file_.fail_damaged((page == 0 ? "an inline bucket" : "page " + std::to_string(page)) + " "
                             + what);
}

} // namespace troupe::etcd
