#include "actors/lab/core/node_runtime.hpp"
#include "actors/lab/disk/unsynced_writes.hpp"
#include "actors/mesh/exact_codec.hpp"
#include "storage/fs/crc32c.hpp"
#include "storage/fs/whole_file.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <map>
#include <memory>
#include <stdexcept>
#include <troupe/lab/disk.hpp>
#include <troupe/lab/node.hpp>
#include <utility>
#include <vector>

namespace troupe::lab {

namespace {

constexpr std::size_t max_name_length = 100;

/// The suffixes keep values, files, their ".new" drafts and the host's own files apart.
constexpr std::string_view value_suffix = ".value";
constexpr std::string_view file_suffix = ".file";

std::string stored_name(const std::string& name, std::string_view suffix) {
  constexpr std::string_view allowed =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.";
  if (name.empty() || name.size() > max_name_length || name.starts_with('.')
      || name.find_first_not_of(allowed) != std::string::npos)
    throw std::invalid_argument{"invalid name on disk \"" + name
                                + "\": use 1 to 100 letters, digits, '_', '-' and '.', and do not "
                                  "start with '.'"};
  return name + std::string{suffix};
}

/// Values of format 1 have no header.
constexpr std::string_view value_magic = "\377lab-2 ";

std::string header_of(std::string_view layout) {
  return fmt::format("{}{:08x}", value_magic, storage::crc32c(std::as_bytes(std::span{layout})));
}

struct cached_value {
  std::optional<std::string> bytes;
  bool is_dirty = false;
};

struct cached_file {
  std::string bytes;
  /// Null if the file is not on disk.
  std::unique_ptr<storage::file> handle;
  std::size_t size_on_disk = 0;
  /// The least size since the last sync.
  std::size_t least_size = 0;
  /// The ranges [first, second) written since the last sync. They may extend beyond `bytes`.
  std::vector<std::pair<std::size_t, std::size_t>> written;

  bool is_dirty() const {
    return !written.empty() || least_size < size_on_disk;
  }
};

/// Holds a node's writes in memory until `sync`, and caches what it has read.
class disk_cache {
public:
  explicit disk_cache(detail::node_runtime& node)
      : node_{node}, files_{node.host().files()}, directory_{node.host().directory()} {}

  /// The result stays valid if an I/O error stops the node.
  static std::shared_ptr<disk_cache> of(detail::node_runtime& node) {
    if (!node.disk_cache.has_value())
      node.disk_cache = std::make_shared<disk_cache>(node);
    auto result = std::any_cast<std::shared_ptr<disk_cache>>(node.disk_cache);
    if (result->failure_)
      std::rethrow_exception(result->failure_);
    return result;
  }

  void save(const std::string& name, std::string bytes) {
    values_[stored_name(name, value_suffix)] = {std::move(bytes), true};
  }

  const std::optional<std::string>& load(const std::string& name) {
    const auto stored = stored_name(name, value_suffix);
    if (!values_.contains(stored))
      access([&] { values_[stored] = {storage::read_checked_file(files_, directory_, stored)}; });
    return values_.at(stored).bytes;
  }

  cached_file& file(const std::string& name) {
    const auto stored = stored_name(name, file_suffix);
    if (!raw_files_.contains(stored))
      access([&] { raw_files_.emplace(stored, read_file(stored)); });
    return raw_files_.at(stored);
  }

  void sync() {
    std::vector<std::string> dirty;
    for (const auto& [stored, value] : values_)
      if (value.is_dirty)
        dirty.push_back(stored);
    for (const auto& [stored, file] : raw_files_)
      if (file.is_dirty())
        dirty.push_back(stored);
    // A fixed order would hide bugs in protocols that need two writes to survive together.
    std::ranges::shuffle(dirty, node_.generator());
    access([&] {
      for (const auto& stored : dirty) {
        if (const auto value = values_.find(stored); value != values_.end()) {
          storage::write_checked_file(files_, directory_, stored, *value->second.bytes);
          value->second.is_dirty = false;
        } else {
          flush(stored, raw_files_.at(stored));
        }
      }
    });
  }

  std::map<std::string, std::string> unsynced() const {
    std::map<std::string, std::string> result;
    for (const auto& [stored, value] : values_)
      if (value.is_dirty)
        result[stored] = *value.bytes;
    for (const auto& [stored, file] : raw_files_)
      if (file.is_dirty())
        result[stored] = file.bytes;
    return result;
  }

private:
  template <class Function>
  void access(Function io) {
    try {
      io();
    } catch (const storage::storage_error& error) {
      failure_ = std::current_exception();
      node_.host().disk_failed(error.what());
      throw;
    }
  }

  cached_file read_file(const std::string& stored) {
    cached_file result;
    if (!storage::holds_name(files_, directory_, stored))
      return result;
    result.handle = files_.open(directory_ + "/" + stored, storage::open_mode::existing);
    result.bytes.resize(result.handle->size());
    result.bytes.resize(result.handle->read(0, std::as_writable_bytes(std::span{result.bytes})));
    result.least_size = result.size_on_disk = result.bytes.size();
    return result;
  }

  void flush(const std::string& stored, cached_file& file) {
    const auto path = directory_ + "/" + stored;
    const auto bytes = std::as_bytes(std::span{file.bytes});
    if (file.least_size < file.size_on_disk) {
      // The file system cannot truncate, so a shorter copy replaces the file.
      storage::write_whole_file(files_, directory_, stored, bytes.first(file.least_size));
      file.handle = files_.open(path, storage::open_mode::existing);
      file.written = {{file.least_size, bytes.size()}};
    } else if (!file.handle) {
      file.handle = files_.open(path, storage::open_mode::create);
      files_.sync_directory(directory_);
    }
    // Never whole sectors: a torn write must not damage the synced bytes next to it.
    for (const auto& [begin, end] : std::exchange(file.written, {}))
      if (begin < bytes.size())
        file.handle->write_durable(begin,
                                   bytes.subspan(begin, std::min(end, bytes.size()) - begin));
    file.least_size = file.size_on_disk = bytes.size();
  }

  detail::node_runtime& node_;
  storage::file_system& files_;
  std::string directory_;
  /// By their names on disk.
  std::map<std::string, cached_value> values_;
  std::map<std::string, cached_file> raw_files_;
  /// After an I/O error the cache no longer matches the disk, so every later call fails too.
  std::exception_ptr failure_;
};

} // namespace

std::map<std::string, std::string> detail::unsynced_writes(node_runtime& node) {
  return disk_cache::of(node)->unsynced();
}

lab::disk node_base::disk() const {
  return lab::disk{*runtime_};
}

void disk::save_with(const std::string& name, std::string_view layout,
                     const std::function<caf::error(caf::serializer&)>& serialize) const {
  const auto bytes = meshes::serialize_exactly(node_->system().dummy_execution_unit(), serialize);
  if (!bytes)
    throw std::invalid_argument{"cannot serialize the value \"" + name
                                + "\": " + node_->system().render(bytes.error())};
  disk_cache::of(*node_)->save(name, header_of(layout) + *bytes);
  node_->host().disk_written();
}

bool disk::load_with(const std::string& name, std::string_view layout,
                     const std::function<caf::error(caf::deserializer&)>& deserialize) const {
  const auto cache = disk_cache::of(*node_);
  const auto& bytes = cache->load(name);
  if (!bytes)
    return false;
  const auto header = bytes->starts_with(value_magic) ? header_of(layout) : "";
  if (!bytes->starts_with(header)
      || meshes::deserialize_exactly(node_->system().dummy_execution_unit(),
                                     std::string_view{*bytes}.substr(header.size()), deserialize))
    throw std::invalid_argument{"cannot load the value \"" + name
                                + "\": it was saved as another type, or with other fields"};
  return true;
}

void disk::write(const std::string& name, std::size_t offset, std::string_view bytes) const {
  const auto cache = disk_cache::of(*node_);
  auto& file = cache->file(name);
  if (offset > file.bytes.size())
    throw std::invalid_argument{"cannot write at offset " + std::to_string(offset)
                                + " of the file \"" + name + "\": it has only "
                                + std::to_string(file.bytes.size()) + " bytes"};
  if (bytes.empty())
    return;
  node_->host().disk_written();
  file.bytes.replace(offset, bytes.size(), bytes);
  if (!file.written.empty() && file.written.back().second == offset)
    file.written.back().second += bytes.size();
  else
    file.written.emplace_back(offset, offset + bytes.size());
}

void disk::append(const std::string& name, std::string_view bytes) const {
  const auto size = disk_cache::of(*node_)->file(name).bytes.size();
  write(name, size, bytes);
}

void disk::truncate(const std::string& name, std::size_t size) const {
  const auto cache = disk_cache::of(*node_);
  auto& file = cache->file(name);
  node_->host().disk_written();
  file.bytes.resize(std::min(size, file.bytes.size()));
  file.least_size = std::min(size, file.least_size);
}

std::string disk::read(const std::string& name) const {
  return disk_cache::of(*node_)->file(name).bytes;
}

void disk::sync() const {
  disk_cache::of(*node_)->sync();
}

} // namespace troupe::lab
