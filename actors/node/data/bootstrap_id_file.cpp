#include "actors/node/data/bootstrap_id_file.hpp"

#include "messages/feature_commands.hpp"
#include "storage/fs/whole_file.hpp"

namespace troupe {

namespace {

constexpr const char* file_name = "bootstrap-id";

} // namespace

bootstrap_id read_bootstrap_id(storage::file_system& files, const std::string& directory) {
  const auto bytes = storage::read_intact_file(files, directory, file_name);
  return {bytes && bytes->size() == sizeof(bootstrap_id) ? number_at(*bytes, 0) : 0};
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
