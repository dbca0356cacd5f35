#include "actors/node/data/installation.hpp"

#include "actors/node/data/data_directory.hpp"
#include "actors/node/data/log_recovery.hpp"
#include "actors/node/data/member_scrub.hpp"
#include "actors/node/data/opened_data.hpp"
#include "actors/runtime/log/log.hpp"
#include "messages/ensure.hpp"
#include "storage/fs/crc32c.hpp"
#include "storage/fs/whole_file.hpp"
#include "storage/storage_error.hpp"

#include <array>
#include <boost/endian/conversion.hpp>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>

namespace troupe {

namespace {

constexpr const char* marker_name = "installation";

/// Term and index, eight bytes each, and the CRC-32C of them, four; little-endian.
using marker_bytes = std::array<unsigned char, 20>;

std::uint32_t checksum_of(const marker_bytes& marker) {
  return storage::crc32c(std::as_bytes(std::span{marker}.first(16)));
}

marker_bytes encode(entry_id at) {
  marker_bytes marker;
  boost::endian::store_little_u64(marker.data(), at.term.value);
  boost::endian::store_little_u64(marker.data() + 8, at.index.value);
  boost::endian::store_little_u32(marker.data() + 16, checksum_of(marker));
  return marker;
}

} // namespace

installation::installation(storage::file_system& files, std::string directory)
    : files_(files), directory_(std::move(directory)) {}

void installation::decide(entry_id at) {
  const auto marker = encode(at);
  try {
    storage::write_whole_file(files_, directory_, marker_name, std::as_bytes(std::span{marker}));
  } catch (const storage::storage_error& failure) {
    withdraw(failure);
    throw;
  }
}

void installation::withdraw(const storage::storage_error& failure) {
  try {
    storage::remove_whole_file(files_, directory_, marker_name);
  } catch (const storage::storage_error&) {
    throw std::runtime_error{
      std::string{"failed to cancel a snapshot install; the next start completes or discards it: "}
      + failure.what()};
  }
}

std::optional<entry_id> installation::decided() const {
  if (!storage::holds_name(files_, directory_, marker_name))
    return std::nullopt;
  marker_bytes marker{};
  const auto content = files_.open(marker_path(), storage::open_mode::existing);
  const auto read = content->read(0, std::as_writable_bytes(std::span{marker}));
  if (read < marker.size()
      || boost::endian::load_little_u32(marker.data() + 16) != checksum_of(marker))
    throw damage_error(marker_path() + " is corrupt", directory_);
  return entry_id{{boost::endian::load_little_u64(marker.data())},
                  {boost::endian::load_little_u64(marker.data() + 8)}};
}

bool installation::complete(const node_config& config, storage::state_files& states) {
  const auto at = decided();
  if (!at)
    return false;
  const data_directory directory{files_, directory_};
  const auto identity = directory.identity();
  ensure(identity.has_value(), "the identity file exists before a snapshot");
  auto options = log_options(config, *identity);
  options.held = *at;
  auto found = recover_log(files_, directory_, options).found;
  // The state may be of a term that this member had heard of, and not yet written down.
  if (found.state.term < at->term) {
    found.state.term = at->term;
    found.state.voted_for = {};
    found.log->append(found.state, {});
  }
  // A log that begins behind it leads to a state that is newer.
  const bool is_newer = found.log->before_first().index <= at->index;
  if (is_newer) {
    log::info("applying snapshot from another member", {{"applied-index", at->index.value}});
    states.install(incoming_path(), directory.state_path());
    found.log->skip_to(*at);
    forget_scrub(files_, directory_);
    log::info("applied snapshot", {{"applied-index", at->index.value}});
  }
  files_.remove(marker_path());
  files_.sync_directory(directory_);
  return is_newer;
}

} // namespace troupe
