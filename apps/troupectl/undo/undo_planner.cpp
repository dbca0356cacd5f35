#include "apps/troupectl/undo/undo_planner.hpp"

#include "apps/troupectl/authors/author_text.hpp"
#include "apps/troupectl/authors/changed_keys.hpp"
#include "apps/troupectl/authors/revision_time.hpp"
#include "apps/troupectl/connection/key_request.hpp"

#include <ostream>
#include <utility>

namespace troupe::ctl {

void undo_planner::plan_from_history(const std::vector<paged_range>& ranges) {
  client reader{bounded(it_.connection())};
  const auto& flags = it_.flags();
  const auto revision =
    flags.given("to-time") ? revision_at(it_, flags.text("to-time")) : flags.integer("to-revision");
  bool has_author = !flags.given("by");
  try {
    for (auto range : ranges) {
      if (flags.given("by"))
        range.revision = authors_.emplace(reader, range, revision, flags.text("by")).revision();
      has_author = has_author || (authors_ && authors_->has_wanted());
      if (authors_ && authors_->has_unknown())
        it_.err << "Warning: some changes have no recorded author, and are not undone\n";
      range = limit_to_changed_keys(reader, range, revision);
      range_pages history{reader, {range.key, range.end, revision, false, range.only}};
      plan_difference(range, std::bind_front(&range_pages::next, &history), reader);
    }
  } catch (const call_failed& error) {
    if (error.cause != errc::compacted)
      throw;
    throw command_failed(exit_error, "revision " + std::to_string(revision)
                                       + " is compacted; read it from a backup with --from");
  }
  if (!has_author)
    it_.err << "Warning: no change of these keys since then is by " << it_.shown(flags.text("by"))
            << "; 'troupectl log' shows the authors\n";
}

void undo_planner::plan_difference(const paged_range& range, const page_source& earlier,
                                   client& reader) {
  range_pages current{reader, range};
  std::int64_t compared = 0;
  const auto next_page = [&](pb::RangeResponse& page) {
    const bool more = current.next(page);
    progress_.update(compared += page.kvs_size(), current.count());
    return more;
  };
  for_each_difference(earlier, next_page, std::bind_front(&undo_planner::plan_change, this));
  progress_.hide();
}

void undo_planner::plan_change(const key_difference& change) {
  const auto step = step_to_undo(change);
  const auto authors = authors_ ? authors_->of(step.kv().key()) : author_filter::authors{true};
  if (!authors.has_wanted)
    return;
  const auto reason = reason_to_spare(change, it_.flags().boolean("include-leased"));
  if (authors.other)
    writer_.skip(step, "others have changed it too: " + author_text(it_, *authors.other));
  else if (!reason.empty())
    writer_.skip(step, reason);
  else if (!writer_.skip_if_lease_ended(step))
    plan_.add(step);
}

void undo_planner::replan() {
  auto earlier = std::exchange(plan_, undo_plan{});
  plan_.header = earlier.header;
  earlier.rewind();
  earlier.for_each([&](const undo_step& step) {
    const auto found = it_.client().call(key_request(step.kv().key()));
    if (!is_done(step, found))
      plan_change({step.type() == undo_step::PUT ? &step.kv() : nullptr,
                   found.kvs().empty() ? nullptr : &found.kvs(0)});
  });
}

} // namespace troupe::ctl
