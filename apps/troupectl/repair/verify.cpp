#include "actors/node/data/data_directory.hpp"
#include "actors/node/data/directory_upkeep.hpp"
#include "actors/node/data/member_directory.hpp"
#include "apps/troupectl/repair/commands.hpp"
#include "apps/troupectl/repair/member_files.hpp"
#include "apps/troupectl/text/json_line.hpp"
#include "apps/troupectl/text/safe_text.hpp"
#include "storage/fs/whole_file.hpp"
#include "storage/repair/file_check.hpp"
#include "storage/repair/log_salvage.hpp"
#include "storage/repair/state_merger.hpp"

#include <fmt/format.h>
#include <functional>
#include <optional>
#include <ostream>

namespace troupe::ctl {

namespace {

class directory_verifier {
public:
  directory_verifier(const std::string& directory, const std::optional<std::string>& wal_dir)
      : member_(directory, wal_dir) {
    if (member_.state == member_.root)
      attempt([&] { check_store(); });
    else if (member_.log == member_.root)
      attempt([&] { check_log(std::nullopt); });
    else
      check_member();
  }

  std::vector<std::string> problems;
  std::int64_t files = 0;

private:
  void check_member() {
    attempt([&] { data_directory::existing(member_.files, member_.root).identity(); });
    attempt([&] { check_member_directory(member_.root); });
    for (const auto* name :
         {"bootstrap-id", "lost-tail", "members", "quarantine", "scrub", "witness"})
      attempt([&] { storage::read_checked_file(member_.files, member_.root, name); });
    // A store without table files has never been flushed, or has lost them.
    std::optional<entry_id> applied = entry_id{};
    if (!member_.state.empty() && !attempt([&] { applied = check_store(); }))
      applied.reset();
    if (member_.log.empty())
      problems.push_back("the Raft log of " + member_.root
                         + " is missing; if it has a --wal-dir, pass that directory too");
    else
      attempt([&] { check_log(applied); });
  }

  bool attempt(const std::function<void()>& check) try {
    check();
    return true;
  } catch (const storage::storage_error& failure) {
    problems.emplace_back(failure.what());
    return false;
  }

  bool check_files(const std::vector<storage::stored_file>& list) {
    const auto before = problems.size();
    for (const auto& file : list)
      attempt([&] { storage::check_file(file); });
    files += std::ssize(list);
    return problems.size() == before;
  }

  std::optional<entry_id> check_store() {
    const auto engine = open_damaged(member_.state);
    const bool is_intact = check_files(engine->stored_files());
    const auto copy = mvcc::state_copy::of(engine->latest());
    if (is_intact && copy.state.digest) {
      mvcc::digest_walk walk{engine->latest(), copy.state.revision, mvcc::digest_walk::scope::keys};
      while (!walk.done())
        walk.step(SIZE_MAX);
      if (walk.result() != copy.state.digest->keys)
        problems.push_back("the keys in " + member_.state + " do not match the state hash");
    }
    return copy.is_exact || is_intact ? std::optional{copy.state.applied} : std::nullopt;
  }

  void check_log(std::optional<entry_id> applied) {
    check_files(storage::segment_files(member_.log));
    const auto log = storage::read_salvageable(member_.log, log_index{UINT64_MAX});
    if (log.may_lack_end)
      problems.push_back("the end of the Raft log in " + member_.log + " is unreadable");
    if (const auto end = read_log_end(member_.files, member_.root); log.last.index < end)
      problems.push_back(
        fmt::format("the Raft log in {} ends at entry {}, but had reached entry {}", member_.log,
                    log.last.index.value, end.value));
    if (!applied)
      return;
    if (log.last.index < applied->index)
      problems.push_back(
        fmt::format("the Raft log in {} ends at entry {}, before the store's entry {}", member_.log,
                    log.last.index.value, applied->index.value));
    if (const auto reach = log.reach_from(applied->index); reach < log.last.index)
      problems.push_back(fmt::format(
        "the Raft log in {} lacks entry {}, which the store needs{}", member_.log, reach.value + 1,
        log.entries.upper_bound(reach) == log.entries.end() ? "; a power cut may have torn it"
                                                            : ""));
  }

  member_files member_;
};

} // namespace

int verify_directory(context& it) {
  const auto& given = it.arguments;
  require_usage(!given.empty() && given.size() <= 2,
                "verify expects a data directory, and may take its --wal-dir");
  if (given.size() == 2 && !has_segments(given[1]))
    throw command_failed(exit_error,
                         "'" + given[1] + "' holds no Raft log; verify one member at a time");
  const bool as_json = it.json_lines();
  const directory_verifier found{given[0],
                                 given.size() == 2 ? std::optional{given[1]} : std::nullopt};
  for (const auto& problem : found.problems)
    it.out << (as_json ? R"({"problem":)" + readable_json(problem) + "}" : safe_line(problem))
           << '\n';
  if (as_json)
    it.out << fmt::format(R"({{"files":{},"intact":{}}})", found.files, found.problems.empty())
           << '\n';
  else if (found.problems.empty())
    it.out << fmt::format("Found no damage. Files verified: {}.\n", found.files);
  else
    it.out << "The directory is damaged. If its peers are healthy, start the member: it repairs "
              "itself, or logs what to do. Otherwise see `troupectl salvage --help`.\n";
  return found.problems.empty() ? exit_success : exit_error;
}

} // namespace troupe::ctl
