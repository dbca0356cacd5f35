#pragma once

#include "apps/troupectl/progress.hpp"
#include "apps/troupectl/undo/author_filter.hpp"
#include "apps/troupectl/undo/undo_plan.hpp"
#include "apps/troupectl/undo/undo_writer.hpp"

namespace troupe::ctl {

/// Compares keys with an earlier state, and adds the steps that restore it to a plan.
class undo_planner {
public:
  /// @param writer reports the keys that must stay as they are.
  undo_planner(context& it, undo_plan& plan, undo_writer& writer, progress& shown)
      : it_(it), plan_(plan), writer_(writer), progress_(shown) {}

  /// Takes the earlier state from the cluster, at --to-revision or --to-time.
  void plan_from_history(const std::vector<paged_range>& ranges);

  /// Takes the earlier state of one range from `earlier`.
  void plan_difference(const paged_range& range, const page_source& earlier, client& reader);

  /// Replaces a saved plan by an unsaved one, whose guards are the keys' current revisions.
  void replan();

private:
  void plan_change(const key_difference& change);

  context& it_;
  undo_plan& plan_;
  undo_writer& writer_;
  progress& progress_;
  /// With --by, for the range that is being planned.
  std::optional<author_filter> authors_;
};

} // namespace troupe::ctl
