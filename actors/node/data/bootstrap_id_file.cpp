#include "actors/node/data/bootstrap_id_file.hpp"

#include "messages/feature_commands.hpp"
#include "storage/fs/whole_file.hpp"
#include "storage/storage_error.hpp"

namespace troupe {

namespace {

constexpr const char* file_name = "bootstrap-id";

} // namespace

bootstrap_id read_bootstrap_id(storage::file_system& files, const std::string& directory) {
  try {
    const auto bytes = storage::read_checked_file(files, directory, file_name);
    if (bytes && bytes->size() == sizeof(bootstrap_id))
      return {number_at(*bytes, 0)};
  } catch (const storage::storage_error& failure) {
    if (failure.code() != errc::data_damaged)
      throw;
  }
  return {};
}

void write_bootstrap_id(storage::file_system& files, const std::string& directory,
                        bootstrap_id id) {
  if (read_bootstrap_id(files, directory) == id)
    return;
  std::string bytes;
  append_number(bytes, id.value);
  storage::write_checked_file(files, directory, file_name, bytes);
}

} // namespace troupe
