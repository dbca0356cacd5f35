#include "actors/node/data/witness_file.hpp"

#include "actors/runtime/log/log.hpp"
#include "storage/fs/whole_file.hpp"
#include "storage/storage_error.hpp"

#include <fmt/format.h>
#include <sstream>

namespace troupe {

namespace {

constexpr const char* witness_file_name = "witness";

} // namespace

std::optional<witness_memory> read_witness_file(storage::file_system& files,
                                                const std::string& directory) {
  std::istringstream text{
    storage::read_intact_file(files, directory, witness_file_name).value_or("")};
  text.imbue(std::locale::classic());
  std::string line;
  witness_position position;
  std::getline(text, line) >> position.term >> position.revision;
  const auto record = decode_witness_record(line);
  return record ? std::optional{witness_memory{*record, position}} : std::nullopt;
}

void write_witness_file(storage::file_system& files, const std::string& directory,
                        const witness_memory& seen) try {
  storage::write_checked_file(
    files, directory, witness_file_name,
    fmt::format("{}\n{} {}", encode(seen.record), seen.position.term, seen.position.revision));
} catch (const storage::storage_error& failure) {
  log::warn("failed to store the witness record", {{"error", failure.what()}});
}

} // namespace troupe
