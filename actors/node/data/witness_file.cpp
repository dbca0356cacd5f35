#include "actors/node/data/witness_file.hpp"

#include "actors/runtime/log/log.hpp"
#include "storage/fs/whole_file.hpp"
#include "storage/storage_error.hpp"

namespace troupe {

namespace {

constexpr const char* witness_file_name = "witness";

} // namespace

std::optional<witness_record> read_witness_file(storage::file_system& files,
                                                const std::string& directory) try {
  return decode_witness_record(
    storage::read_checked_file(files, directory, witness_file_name).value_or(""));
} catch (const storage::storage_error& failure) {
  if (failure.code() != errc::data_damaged)
    throw;
  return std::nullopt;
}

void write_witness_file(storage::file_system& files, const std::string& directory,
                        const witness_record& record) try {
  storage::write_checked_file(files, directory, witness_file_name, encode(record));
} catch (const storage::storage_error& failure) {
  log::warn("failed to store the witness record", {{"error", failure.what()}});
}

} // namespace troupe
