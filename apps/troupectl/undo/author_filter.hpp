#pragma once

#include "apps/troupectl/authors/log_pages.hpp"

#include <cstdint>
#include <map>
#include <string>

namespace troupe::ctl {

/// Says who has changed the keys of a range after a revision, for `undo --by`.
class author_filter {
public:
  struct authors {
    bool has_wanted = false;
    /// Also the end of a lease, and an unknown author.
    bool has_other = false;
  };

  /// @throws command_failed if the changes are compacted, and as `for_each_log_entry`.
  author_filter(client& server, const paged_range& keys, std::int64_t after,
                const std::string& who) {
    const auto last = for_each_log_entry(server, keys, after + 1, 0, true, [&](const auto& entry) {
      const bool is_wanted = is_by(entry.author(), who);
      has_unknown_ = has_unknown_ || entry.author().time_ms() == 0;
      for (const auto& change : entry.changes())
        (is_wanted ? changed_[change.key()].has_wanted : changed_[change.key()].has_other) = true;
    });
    revision_ = last.header().revision();
    if (last.compact_revision() > after)
      throw command_failed(exit_error, "revision " + std::to_string(after)
                                         + " is compacted, and so are the authors of its changes");
  }

  /// The last revision that it knows.
  std::int64_t revision() const {
    return revision_;
  }

  /// Whether a change has no recorded author.
  bool has_unknown() const {
    return has_unknown_;
  }

  authors of(const std::string& key) const {
    const auto found = changed_.find(key);
    return found != changed_.end() ? found->second : authors{};
  }

private:
  std::map<std::string, authors> changed_;
  std::int64_t revision_ = 0;
  bool has_unknown_ = false;
};

} // namespace troupe::ctl
