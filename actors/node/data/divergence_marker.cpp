#include "actors/node/data/divergence_marker.hpp"

#include "storage/fs/whole_file.hpp"
#include "storage/storage_error.hpp"

#include <span>

namespace troupe {

namespace {

constexpr const char* diverged_name = "diverged";

} // namespace

void mark_diverged(storage::file_system& files, const std::string& directory,
                   const std::string& explanation) {
  storage::write_whole_file(files, directory, diverged_name, std::as_bytes(std::span{explanation}));
}

void refuse_diverged(storage::file_system& files, const std::string& directory) {
  if (!storage::holds_name(files, directory, diverged_name))
    return;
  std::string text(4096, '\0');
  const auto file = files.open(directory + "/" + diverged_name, storage::open_mode::existing);
  text.resize(file->read(0, std::as_writable_bytes(std::span{text})));
  throw storage::storage_error{errc::data_foreign, directory + ": " + text};
}

void clear_diverged(storage::file_system& files, const std::string& directory) {
  storage::remove_whole_file(files, directory, diverged_name);
}

} // namespace troupe
