#pragma once

#include "messages/snapshot.hpp"
#include "storage/fs/file_system.hpp"

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::storage {

/// Subdirectories of the staging directory (`state_files::prepare_staging`).
inline constexpr const char* incoming_name = "incoming";
inline constexpr const char* outgoing_name = "outgoing";
inline constexpr const char* replaced_name = "replaced-state";

/// Returns whether `name` is one of these, or a temporary name of one.
bool is_staging_name(std::string_view name);

/// Returns whether RocksDB gives this name to a file of a store. Other files in a store's or a
/// staging directory belong to other programs.
bool is_store_file(std::string_view name);

/// Returns whether a directory exists, and has such a file that ends in `suffix`.
bool has_store_file(const std::filesystem::path& directory, std::string_view suffix = {});

/// The files that stores consist of, where no engine has them open: how one leaves for another
/// member and how one that came takes the place of the own. Everything throws storage_error.
class state_files {
public:
  virtual ~state_files() = default;

  /// Those of a checkpoint (`engine::checkpoint`), without their checksums: see state_listing.hpp.
  virtual std::vector<snapshot_file> list(const std::string& checkpoint) = 0;

  /// @pre the piece lies within the file.
  virtual std::string read(const std::string& checkpoint, const std::string& name,
                           std::uint64_t offset, std::uint32_t bytes) = 0;

  /// Removes the checkpoint, if there is one. Its directory stays if it has other files.
  virtual void remove(const std::string& checkpoint) = 0;

  /// What was received in `incoming` (incoming_state.hpp) becomes the store in `directory`,
  /// durably. Interrupted anywhere it can be called again: `incoming` is there until it has been
  /// done. Also finds a state that was staged inside `directory`.
  virtual void install(const std::string& incoming, const std::string& directory) = 0;

  /// Deletes what interrupted transfers left, and returns where transfers of the store in
  /// `directory` are staged: its parent, or `directory` itself if that is on a volume of its own.
  /// @pre no install is pending.
  virtual std::string prepare_staging(const std::string& directory);

  /// Keeps the store in `directory`, which is about to be replaced, in place of the one kept
  /// before. Returns its path; empty if there is no store or too little disk space.
  /// @throws std::runtime_error.
  virtual std::optional<std::string> keep_replaced(const std::string& directory);
};

/// Stores that are directories of files, as RocksDB's.
class directory_state_files final : public state_files {
public:
  /// All paths are in `files`. @param reserve_bytes free space that a kept store must leave, in
  /// addition to its own size.
  explicit directory_state_files(file_system& files, std::uint64_t reserve_bytes = 256U << 20)
      : files_(files), reserve_bytes_(reserve_bytes) {}

  std::vector<snapshot_file> list(const std::string& checkpoint) override;
  std::string read(const std::string& checkpoint, const std::string& name, std::uint64_t offset,
                   std::uint32_t bytes) override;
  void remove(const std::string& checkpoint) override;
  void install(const std::string& incoming, const std::string& directory) override;
  std::string prepare_staging(const std::string& directory) override;
  std::optional<std::string> keep_replaced(const std::string& directory) override;

private:
  std::vector<std::string> store_files(const std::string& directory) const;
  /// Hard-links a store's files, durably; copies them where links are not possible.
  void link_files(const std::string& from, const std::string& to);

  file_system& files_;
  std::uint64_t reserve_bytes_;
};

} // namespace troupe::storage
