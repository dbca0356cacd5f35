#pragma once

#include "apps/troupectl/undo/undo_step.hpp"

#include <fstream>

namespace troupe::ctl {

struct undo_plan_header {
  std::uint64_t cluster_id = 0;
  /// The cluster's revision when the plan was saved. An undo to it reverts this one.
  std::int64_t revision = 0;
  /// The other arguments of that undo, quoted for a shell, each after a space.
  std::string inverse_arguments;
};

/// The steps of an undo in a file, so that they take no memory and survive a compaction. See
/// storage/format.md. All functions throw command_failed or std::system_error.
class undo_plan {
public:
  /// Starts an empty plan in $TMPDIR. It leaves no file behind unless it is saved.
  undo_plan();

  /// Opens a saved plan and verifies all of it.
  explicit undo_plan(const std::string& path);

  /// Not valid after `for_each` or `save`.
  void add(const undo_step& step);

  /// Visits the steps that were not finished when the plan was opened.
  void for_each(const std::function<void(const undo_step&)>& visit);

  /// Visits the same steps, one transaction at a time.
  void for_each_batch(std::int64_t max_operations,
                      const std::function<void(std::vector<undo_step>)>& visit);

  /// Makes `for_each` visit all steps.
  void rewind() {
    finished_count_ = 0;
  }

  /// Stores a new plan durably under a new name in $TMPDIR, with mode 0600.
  void save();

  /// Records that the next `count` steps need not be repeated. @pre the plan is saved.
  void mark_finished(std::size_t count) const;

  /// Empty unless the plan is saved.
  const std::string& path() const {
    return path_;
  }

  undo_plan_header header;

private:
  std::string read_record();

  std::string path_;
  std::fstream file_;
  std::streamoff first_step_offset_ = 0;
  std::int64_t step_count_ = 0;
  std::int64_t finished_count_ = 0;
};

} // namespace troupe::ctl
