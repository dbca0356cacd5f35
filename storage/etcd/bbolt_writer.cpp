#include "storage/etcd/bbolt_writer.hpp"

#include "messages/ensure.hpp"
#include "storage/backup/sha256.hpp"
#include "storage/etcd/bbolt_format.hpp"
#include "storage/etcd/database.hpp"
#include "storage/fs/staged_file.hpp"

#include <algorithm>
#include <cerrno>
#include <unistd.h>
#include <utility>

namespace troupe::etcd {

namespace {

constexpr std::size_t io_bytes = std::size_t{1} << 20;
/// bbolt's splits and merges presume that a branch has this many children.
constexpr std::size_t min_children = 2;

/// The size of a node with its header, without padding.
std::size_t node_bytes(std::size_t content_bytes) {
  return sizeof(bbolt::page_header) + content_bytes;
}

std::size_t pages_for(std::size_t bytes) {
  return (bytes + bbolt_writer::page_bytes - 1) / bbolt_writer::page_bytes;
}

/// Whether a leaf should end before the next record. A leaf that would waste more than an eighth of
/// its pages grows into overflow pages instead, because etcd's quota counts the waste.
bool ends_leaf(std::size_t content_bytes, std::size_t record_bytes) {
  const auto allocated = pages_for(node_bytes(content_bytes)) * bbolt_writer::page_bytes;
  const auto unused = allocated - node_bytes(content_bytes);
  return record_bytes > unused && unused <= allocated / 8;
}

} // namespace

bbolt_writer::bbolt_writer(int descriptor, std::string path,
                           std::span<const std::string_view> buckets)
    : descriptor_(descriptor), path_(std::move(path)) {
  for (const auto name : buckets)
    buckets_.emplace(name, tree{});
}

void bbolt_writer::put(std::string_view bucket, std::string_view key, std::string_view value) {
  const auto found = buckets_.find(bucket);
  ensure(found != buckets_.end(), "a record goes into a declared bucket");
  auto& to = found->second;
  add_record(to, key, value);
  to.checksum = extend_crc(extend_crc(to.checksum, key), value);
}

std::uint32_t bbolt_writer::checksum(std::string_view bucket) const {
  return buckets_.at(std::string{bucket}).checksum;
}

void bbolt_writer::add_record(tree& to, std::string_view key, std::string_view value) {
  const auto& earlier = to.levels[0].elements;
  ensure(!key.empty() && key.size() <= bbolt::max_key_bytes
           && (earlier.empty() || earlier.back().key < key),
         "the keys of a bucket are valid and ascend");
  const auto bytes = bbolt::element_bytes + key.size() + value.size();
  if (ends_leaf(to.levels[0].content_bytes, bytes))
    add_child(to, 1, write_node(to, 0, earlier.size()));
  to.levels[0].elements.push_back({.key = std::string{key}, .value = std::string{value}});
  to.levels[0].content_bytes += bytes;
}

/// A full branch is written without its last children, so that the next one has enough even if the
/// tree ends here.
void bbolt_writer::add_child(tree& to, std::size_t level, element child) {
  if (level == to.levels.size())
    to.levels.emplace_back();
  auto& branch = to.levels[level];
  branch.content_bytes += bbolt::element_bytes + child.key.size();
  branch.elements.push_back(std::move(child));
  const auto count = branch.elements.size();
  if (count >= 2 * min_children && node_bytes(branch.content_bytes) > page_bytes)
    add_child(to, level + 1, write_node(to, level, count - min_children));
}

/// Writes the first `count` elements of a level as one node. @returns its element in the parent.
bbolt_writer::element bbolt_writer::write_node(tree& of, std::size_t level, std::size_t count) {
  auto& pending = of.levels[level];
  const auto elements = std::span{pending.elements}.first(count);
  std::size_t content_bytes = 0;
  for (const auto& one : elements)
    content_bytes += bbolt::element_bytes + one.key.size() + one.value.size();
  const auto pages = pages_for(node_bytes(content_bytes));
  const auto end = buffer_.size() + pages * page_bytes;
  buffer_ += bbolt::bytes_of(
    bbolt::page_header{pages_, level == 0 ? bbolt::leaf_page : bbolt::branch_page,
                       static_cast<std::uint16_t>(count), static_cast<std::uint32_t>(pages - 1)});
  auto position = static_cast<std::uint32_t>(count * bbolt::element_bytes);
  for (const auto& one : elements) {
    const auto key_bytes = static_cast<std::uint32_t>(one.key.size());
    const auto value_bytes = static_cast<std::uint32_t>(one.value.size());
    if (level == 0)
      buffer_ +=
        bbolt::bytes_of(bbolt::leaf_element{of.leaf_flags, position, key_bytes, value_bytes});
    else
      buffer_ += bbolt::bytes_of(bbolt::branch_element{position, key_bytes, one.child});
    position += key_bytes + value_bytes;
    position -= bbolt::element_bytes;
  }
  for (const auto& one : elements)
    buffer_.append(one.key).append(one.value);
  buffer_.resize(end);

  element in_parent{.key = count == 0 ? "" : std::move(elements.front().key), .child = pages_};
  pending.elements.erase(pending.elements.begin(),
                         pending.elements.begin() + static_cast<std::ptrdiff_t>(count));
  pending.content_bytes -= content_bytes;
  pages_ += pages;
  if (buffer_.size() >= io_bytes)
    flush();
  return in_parent;
}

/// @returns the root page.
std::uint64_t bbolt_writer::finish_tree(tree& which) {
  for (std::size_t level = 0;; ++level) {
    auto last = write_node(which, level, which.levels[level].elements.size());
    if (level + 1 == which.levels.size())
      return last.child;
    add_child(which, level + 1, std::move(last));
  }
}

std::uint64_t bbolt_writer::finish(const progress_callback& on_progress) {
  tree root{.leaf_flags = bbolt::bucket_flag};
  for (auto& [name, bucket] : buckets_)
    add_record(root, name, bbolt::bytes_of(bbolt::bucket_header{.root = finish_tree(bucket)}));
  const auto root_page = finish_tree(root);
  flush();
  write_meta_pages(root_page);
  write_at(pages_ * page_bytes, hash_pages(on_progress));
  return pages_ * page_bytes + backup::sha256_bytes;
}

void bbolt_writer::write_meta_pages(std::uint64_t root) {
  for (std::uint64_t id = 0; id < bbolt::first_data_page; ++id) {
    // bbolt writes transaction n to page n % 2.
    bbolt::meta fields{
      .page_bytes = page_bytes, .root = {.root = root}, .pages = pages_, .txid = id};
    fields.checksum = bbolt::checksum_of(fields);
    std::string page{bbolt::bytes_of(bbolt::page_header{.id = id, .kind = bbolt::meta_page})};
    page += bbolt::bytes_of(fields);
    page.resize(page_bytes);
    write_at(id * page_bytes, page);
  }
}

std::string bbolt_writer::hash_pages(const progress_callback& on_progress) const {
  backup::sha256 hash;
  const auto total = pages_ * page_bytes;
  std::string bytes(io_bytes, '\0');
  for (std::uint64_t done = 0; done < total;) {
    const auto wanted = std::min<std::uint64_t>(io_bytes, total - done);
    const auto got = ::pread(descriptor_, bytes.data(), wanted, static_cast<off_t>(done));
    if (got < 0 && errno == EINTR)
      continue;
    if (got <= 0)
      fail_file("read", path_, got < 0 ? errno : EIO);
    hash.add(std::string_view{bytes}.substr(0, static_cast<std::size_t>(got)));
    done += static_cast<std::uint64_t>(got);
    if (on_progress)
      on_progress(phase::checksum, done, total);
  }
  return hash.digest();
}

void bbolt_writer::flush() {
  write_at(pages_ * page_bytes - buffer_.size(), buffer_);
  buffer_.clear();
}

void bbolt_writer::write_at(std::uint64_t offset, std::string_view bytes) const {
  while (!bytes.empty()) {
    const auto done = ::pwrite(descriptor_, bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (done < 0 && errno == EINTR)
      continue;
    if (done <= 0)
      fail_file("write", path_, done < 0 ? errno : EIO);
    bytes.remove_prefix(static_cast<std::size_t>(done));
    offset += static_cast<std::uint64_t>(done);
  }
}

} // namespace troupe::etcd
