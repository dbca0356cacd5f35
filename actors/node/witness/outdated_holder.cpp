#include "actors/node/witness/outdated_holder.hpp"

#include "actors/node/data/log_directory.hpp"
#include "actors/node/data/old_files.hpp"
#include "actors/node/data/witness_file.hpp"
#include "actors/node/witness/witness_client.hpp"
#include "actors/runtime/log/log.hpp"

#include <future>

namespace troupe {

void release_lock_of_old_copy(const node_config& config, storage::file_system& files,
                              const witness_target& target) try {
  const auto root = absolute_path(config.data_dir);
  if (std::error_code error; !std::filesystem::exists(root / data_directory::disowned_name, error))
    return;
  const auto seen = read_witness_file(files, root.string());
  const auto owner = old_files{files, root, config.wal_dir}.owner();
  if (!seen || !owner || seen->record.holder != owner->member)
    return;
  auto released = seen->record;
  ++released.generation;
  released.holder = {};
  std::promise<witness_response> outcome;
  witness_client client{target, owner->cluster,
                        std::chrono::milliseconds{config.election_timeout_ms},
                        [&](witness_response response) { outcome.set_value(std::move(response)); }};
  client.submit({.expected = seen->record, .next = released});
  const auto response = outcome.get_future().get();
  if (!response.error.empty())
    throw std::runtime_error{response.error};
  if (response.swapped)
    log::warn("released the witness's lock, because the data directory is an old copy");
} catch (const std::runtime_error& failure) {
  log::error("failed to release the witness's lock of an old copy; its next start tries again",
             {{"error", failure.what()}});
}

} // namespace troupe
