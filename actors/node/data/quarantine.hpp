#pragma once

#include "actors/node/data/known_members.hpp"
#include "messages/ids.hpp"
#include "storage/fs/file_system.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace troupe {

/// Why a member does not use its own state, and what it has to know without it.
struct quarantine_record {
  /// False: it has got another state meanwhile, and only the count stands here.
  bool active = false;
  /// For people.
  std::string reason;
  /// States of other members that have taken the place of a wrong one.
  std::uint32_t rebuilds = 0;
  /// The member's last applied entry. Nothing behind it is missing from its log.
  entry_id applied;
  /// As of that entry.
  known_members members;
  /// The state is not known to be wrong, so the member tries it again if no
  /// other has one.
  bool may_reopen = false;

  /// A machine that spoils one state after the other is not given another.
  static constexpr std::uint32_t most_rebuilds = 3;

  bool is_for_good() const {
    return active && !may_reopen && rebuilds >= most_rebuilds;
  }

  friend bool operator==(const quarantine_record&, const quarantine_record&) = default;
};

/// The file `quarantine` in a node's data directory. While it is active the node runs without its
/// state: its log goes on, it votes and acknowledges, serves nobody, and takes in the state of
/// another member. The wrong state stays in `state/` until that one takes its place.
///
///   wrong --begin--> active --a state is decided on (installation.hpp), end--> counted
///     ^                                                                          |
///     +-------------- wrong again, at most most_rebuilds times ------------------+--forget--> none
class quarantine {
public:
  /// @param directory a node's data directory.
  quarantine(storage::file_system& files, std::string directory);

  /// Empty if nothing was ever wrong, or not for long. @throws storage_error data_damaged.
  std::optional<quarantine_record> read() const;

  /// From now on the state is not used. Durable when it returns; so are the others.
  /// @throws storage_error.
  void begin(const std::string& reason, entry_id applied, const known_members& members,
             bool may_reopen = false);

  /// The member uses its own state again. Nothing happens if there is no quarantine.
  void cancel();

  /// Another state takes its place. Nothing happens if there is no quarantine.
  void end();

  /// What happened before counts no more.
  void forget();

private:
  void deactivate(std::uint32_t rebuilds);
  void write(const quarantine_record& what);

  storage::file_system& files_;
  const std::string directory_;
};

} // namespace troupe
