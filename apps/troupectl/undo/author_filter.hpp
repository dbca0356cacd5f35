#pragma once

#include "apps/troupectl/authors/log_pages.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <string>

namespace troupe::ctl {

/// Says who has changed the keys of a range after a revision, for `undo --by`.
class author_filter {
public:
  struct authors {
    bool has_wanted = false;
    /// The last other author, who may be unknown; null if there is none.
    std::shared_ptr<const troupepb::Author> other = nullptr;
  };

  /// @throws command_failed if the changes are compacted, and as `for_each_log_entry`.
  author_filter(client& server, const paged_range& keys, std::int64_t after,
                const std::string& who) {
    const auto last = for_each_log_entry(server, keys, after + 1, 0, true, [&](const auto& entry) {
      const bool is_wanted = is_by(entry.author(), who);
      has_wanted_ = has_wanted_ || is_wanted;
      has_unknown_ = has_unknown_ || entry.author().time_ms() == 0;
      const auto other = std::make_shared<troupepb::Author>(entry.author());
      // The end of a lease counts for the author who attached the key.
      const bool ends_lease = entry.author().cause() != troupepb::Author::WRITE;
      for (const auto& change : entry.changes())
        if (is_wanted)
          changed_[change.key()].has_wanted = true;
        else if (!ends_lease || !changed_.contains(change.key()))
          changed_[change.key()].other = other;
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

  bool has_wanted() const {
    return has_wanted_;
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
  bool has_wanted_ = false;
  bool has_unknown_ = false;
};

} // namespace troupe::ctl
