#include "storage/fs/whole_file.hpp"

#include "storage/fs/crc32c.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <boost/endian/conversion.hpp>

namespace troupe::storage {

bool holds_name(const file_system& files, const std::string& directory, std::string_view name) {
  const auto names = files.list(directory);
  return std::find(names.begin(), names.end(), name) != names.end();
}

void write_whole_file(file_system& files, const std::string& directory, const std::string& name,
                      std::span<const std::byte> bytes) {
  const auto path = directory + "/" + name;
  const auto draft = path + ".new";
  if (holds_name(files, directory, name + ".new"))
    files.remove(draft);
  files.open(draft, open_mode::create)->write_durable(0, bytes);
  files.rename(draft, path);
  files.sync_directory(directory);
}

std::string with_checksum(std::string_view content) {
  std::string bytes(sizeof(std::uint32_t), '\0');
  boost::endian::store_little_u32(reinterpret_cast<unsigned char*>(bytes.data()),
                                  crc32c(std::as_bytes(std::span{content})));
  return bytes.append(content);
}

void write_checked_file(file_system& files, const std::string& directory, const std::string& name,
                        std::string_view content) {
  const auto bytes = with_checksum(content);
  write_whole_file(files, directory, name, std::as_bytes(std::span{bytes}));
}

std::optional<std::string> read_checked_file(file_system& files, const std::string& directory,
                                             const std::string& name) {
  if (!holds_name(files, directory, name))
    return std::nullopt;
  const auto path = directory + "/" + name;
  const auto file = files.open(path, open_mode::existing);
  std::string bytes(file->size(), '\0');
  bytes.resize(file->read(0, std::as_writable_bytes(std::span{bytes})));
  constexpr auto head = sizeof(std::uint32_t);
  if (bytes.size() < head
      || boost::endian::load_little_u32(reinterpret_cast<const unsigned char*>(bytes.data()))
           != crc32c(std::as_bytes(std::span{bytes}).subspan(head)))
    throw storage_error{errc::data_damaged, path + " is damaged"};
  return bytes.substr(head);
}

std::optional<std::string> read_intact_file(file_system& files, const std::string& directory,
                                            const std::string& name) try {
  return read_checked_file(files, directory, name);
} catch (const storage_error& failure) {
  if (failure.code() != errc::data_damaged)
    throw;
  return std::nullopt;
}

void remove_whole_file(file_system& files, const std::string& directory, const std::string& name) {
  if (!holds_name(files, directory, name))
    return;
  files.remove(directory + "/" + name);
  files.sync_directory(directory);
}

void copy_file(file_system& files, const std::string& from, const std::string& to) {
  copy_file(files, *files.open(from, open_mode::existing), to);
}

void copy_file(file_system& files, const file& source, const std::string& to) {
  const auto target = files.open(to, open_mode::create);
  std::vector<std::byte> buffer(std::size_t{8} << 20);
  for (std::uint64_t offset = 0; const auto read = source.read(offset, buffer); offset += read)
    target->write_durable(offset, std::span{buffer}.first(read));
}

} // namespace troupe::storage
