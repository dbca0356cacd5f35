#include "storage/engine/memory_state_files.hpp"

#include "storage/storage_error.hpp"

#include <algorithm>
#include <boost/endian/conversion.hpp>
#include <span>
#include <string_view>
#include <utility>

namespace troupe::storage {

namespace {

// Files are named "0", "1" and so on, and are the parts of one text: numbers of eight bytes,
// little-endian, and strings behind their lengths. First the floor; then of each record its family,
// and of `data` the revision, whether the key exists as of it, the key, the value. The file "whole"
// holds the number of the others.
constexpr const char* count_name = "whole";

void add(std::string& to, std::uint64_t number) {
  char bytes[sizeof number];
  boost::endian::store_little_u64(reinterpret_cast<unsigned char*>(bytes), number);
  to.append(bytes, sizeof bytes);
}

void add(std::string& to, std::string_view bytes) {
  add(to, bytes.size());
  to += bytes;
}

class text_reader {
public:
  explicit text_reader(std::string_view text) : rest_(text) {}

  bool done() const {
    return rest_.empty();
  }

  std::uint64_t number() {
    const auto bytes = take(sizeof(std::uint64_t));
    return boost::endian::load_little_u64(reinterpret_cast<const unsigned char*>(bytes.data()));
  }

  std::string string() {
    return std::string{take(number())};
  }

private:
  std::string_view take(std::uint64_t bytes) {
    if (bytes > rest_.size())
      throw storage_error{errc::data_damaged, "the received snapshot is truncated"};
    const auto result = rest_.substr(0, bytes);
    rest_.remove_prefix(bytes);
    return result;
  }

  std::string_view rest_;
};

std::string text_of(const memory_disk::directory& store) {
  std::string result;
  add(result, static_cast<std::uint64_t>(store.floor));
  for (const auto& [key, versions] : store.durable.data)
    for (const auto& [at, value] : versions) {
      add(result, static_cast<std::uint64_t>(family::data));
      add(result, static_cast<std::uint64_t>(at));
      add(result, value.has_value());
      add(result, key);
      add(result, value.value_or(std::string{}));
    }
  for (std::size_t where = 0; where < family_count; ++where)
    for (const auto& [key, value] : store.durable.plain[where]) {
      add(result, where);
      add(result, key);
      add(result, value);
    }
  return result;
}

memory_disk::directory store_of(std::string_view text) {
  memory_disk::directory result;
  text_reader reader{text};
  result.floor = static_cast<std::int64_t>(reader.number());
  while (!reader.done()) {
    const auto where = reader.number();
    if (where >= family_count)
      throw storage_error{errc::data_damaged, "the received snapshot has unknown parts"};
    if (where != static_cast<std::uint64_t>(family::data)) {
      auto key = reader.string();
      result.durable.plain[where][std::move(key)] = reader.string();
      continue;
    }
    const auto at = static_cast<std::int64_t>(reader.number());
    const bool exists = reader.number() != 0;
    auto& version = result.durable.data[reader.string()][at];
    auto value = reader.string();
    result.durable.bytes += value.size();
    version = exists ? std::optional{std::move(value)} : std::nullopt;
  }
  return result;
}

std::string content_of(file_system& files, const std::string& path) {
  const auto content = files.open(path, open_mode::existing);
  std::string result(content->size(), '\0');
  content->read(0, std::as_writable_bytes(std::span{result}));
  return result;
}

} // namespace

memory_state_files::memory_state_files(memory_disk& stores, file_system& incoming,
                                       std::size_t bytes_per_file)
    : stores_(stores), incoming_(incoming), bytes_per_file_(bytes_per_file) {}

std::vector<snapshot_file> memory_state_files::list(const std::string& checkpoint) {
  auto& files = written_[checkpoint];
  files.clear();
  std::string text;
  {
    const std::lock_guard lock{stores_.mutex};
    text = text_of(stores_.directories.at(checkpoint));
  }
  for (std::size_t at = 0; at < text.size(); at += bytes_per_file_)
    files.emplace(std::to_string(files.size()), text.substr(at, bytes_per_file_));
  std::string count;
  add(count, files.size());
  files.emplace(count_name, std::move(count));
  std::vector<snapshot_file> result;
  for (const auto& [name, content] : files)
    result.push_back({name, content.size(), 0});
  return result;
}

std::string memory_state_files::read(const std::string& checkpoint, const std::string& name,
                                     std::uint64_t offset, std::uint32_t bytes) {
  return written_.at(checkpoint).at(name).substr(offset, bytes);
}

void memory_state_files::remove(const std::string& checkpoint) {
  written_.erase(checkpoint);
  const std::lock_guard lock{stores_.mutex};
  stores_.directories.erase(checkpoint);
}

void memory_state_files::install(const std::string& incoming, const std::string& directory) {
  const auto names = incoming_.list(incoming);
  if (std::ranges::find(names, count_name) == names.end())
    return;
  const auto count = content_of(incoming_, incoming + "/" + count_name);
  std::string text;
  for (std::uint64_t i = 0, end = text_reader{count}.number(); i < end; ++i)
    text += content_of(incoming_, incoming + "/" + std::to_string(i));
  auto store = store_of(text);
  {
    const std::lock_guard lock{stores_.mutex};
    stores_.directories[directory] = std::move(store);
  }
  // Without it the rest says nothing any more.
  incoming_.remove(incoming + "/" + count_name);
  incoming_.sync_directory(incoming);
}

} // namespace troupe::storage
