#pragma once

#include <stdexcept>

namespace troupe {

/// The data of this member is older than what it has promised by it: the directory was emptied, or
/// an old copy has taken its place (checklist 36). Nothing that it says from then on counts.
class outdated_error : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// The leader's log contradicts an entry that this member knows to be committed.
class diverged_error : public std::runtime_error {
public:
  diverged_error()
      : std::runtime_error(
          "committed entries of this member conflict with the log of the leader. The likely cause "
          "is that another member voted after it was started on an old copy of its data directory "
          "or its disk lost synced writes. This data directory may have the only copy of those "
          "acknowledged writes: do not delete it. To read them, start a copy of it on other ports "
          "with --force-new-cluster. If its log is elsewhere, copy that too and pass the copy as "
          "--wal-dir. Then move this directory away and replace this member") {}
};

} // namespace troupe
