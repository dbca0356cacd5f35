#include "actors/node/data/divergence_marker.hpp"

#include "messages/outdated.hpp"
#include "storage/fs/whole_file.hpp"
#include "storage/storage_error.hpp"

#include <span>

namespace troupe {

namespace {

constexpr const char* diverged_name = "diverged";

} // namespace

void mark_diverged(storage::file_system& files, const std::string& directory) {
  const std::string text = diverged_error{}.what();
  storage::write_whole_file(files, directory, diverged_name, std::as_bytes(std::span{text}));
}

void refuse_diverged(const storage::file_system& files, const std::string& directory) {
  if (storage::holds_name(files, directory, diverged_name))
    throw storage::storage_error{errc::data_foreign, directory + ": " + diverged_error{}.what()};
}

void clear_diverged(storage::file_system& files, const std::string& directory) {
  storage::remove_whole_file(files, directory, diverged_name);
}

} // namespace troupe
