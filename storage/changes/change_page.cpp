#include "storage/changes/change_page.hpp"

#include "messages/varint.hpp"
#include "storage/mvcc/change_journal.hpp"

#include <utility>

namespace troupe::changes {

namespace {

using mvcc::change_journal;
using troupepb::ChangesResponse;

/// Merges the journal's entries with the key events, in the order in which they were applied.
class page_builder {
public:
  page_builder(const mvcc::store& store, cluster_id cluster, std::size_t page_bytes)
      : store_(store), cluster_(cluster), page_bytes_(page_bytes),
        newest_(store.journal().begin_read()), at_(newest_) {}

  std::string build(const troupepb::ChangesRequest& request) && {
    auto outcome = request.has_after() ? seek(request.after()) : ChangesResponse::OK;
    if (outcome == ChangesResponse::OK && !request.position_only())
      outcome = fill();
    if (outcome != ChangesResponse::OK) {
      page_.clear();
      at_ = newest_;
    }
    ChangesResponse rest;
    rest.set_outcome(outcome);
    rest.set_more(has_more());
    rest.set_current_revision(newest_.revision);
    auto& next = *rest.mutable_next();
    next.set_cluster_id(cluster_.value);
    next.set_revision(at_.revision);
    next.set_index(at_.index);
    next.set_bootstrap_id(at_.members.bootstrap_id);
    next.set_members_hash(at_.members.members_hash);
    if (!page_.empty() && at_.revision == newest_.revision) {
      auto& check = *rest.add_changes();
      check.set_revision(newest_.revision);
      check.set_keys_hash(newest_.keys_hash);
    }
    rest.AppendToString(&page_);
    return std::move(page_);
  }

private:
  ChangesResponse::Outcome seek(const troupepb::Position& after) {
    const auto differs = [](std::uint64_t given, std::uint64_t own) {
      return given != 0 && given != own;
    };
    // The read is linearizable, so no member can have returned a position beyond `newest_`.
    if (after.cluster_id() != cluster_.value || after.index() > newest_.index
        || after.revision() > newest_.revision || after.revision() < 1
        || differs(after.bootstrap_id(), newest_.members.bootstrap_id))
      return ChangesResponse::DIVERGED;
    // A recovery starts a new history.
    if (after.revision() < store_.snapshot()->skipped().last_resumed())
      return ChangesResponse::DIVERGED;
    const auto found = store_.journal().find_after(after.index());
    // A position without an index comes from following an older release by a watch.
    if (!found || after.index() == 0)
      return ChangesResponse::GAP;
    if (differs(after.members_hash(), found->members.members_hash))
      return ChangesResponse::DIVERGED;
    at_ = {.index = after.index(), .revision = after.revision(), .members = found->members};
    return ChangesResponse::OK;
  }

  ChangesResponse::Outcome fill() {
    while (has_more() && !is_full()) {
      auto found = store_.journal().find_after(at_.index);
      if (!found)
        return ChangesResponse::GAP;
      if (!found->next || found->next->after.index > newest_.index)
        found->next = change_journal::journal_entry{newest_, {}};
      const auto& [target, change] = *found->next;
      if (target.revision < at_.revision)
        return ChangesResponse::DIVERGED;
      if (!add_events(target.revision))
        return ChangesResponse::GAP;
      if (at_.revision == target.revision) {
        add(change);
        at_ = target;
      }
    }
    return ChangesResponse::OK;
  }

  /// Adds revisions up to `last`, or until the page is full. @returns false if one is compacted.
  bool add_events(std::int64_t last) {
    for (std::string change; at_.revision < last && !is_full(); ++at_.revision) {
      if (!store_.journal().find_events(at_.revision + 1, change))
        return add_history(last);
      add(change);
    }
    return true;
  }

  bool add_history(std::int64_t last) {
    mvcc::event_serializer serializer;
    std::string change;
    const auto source = store_.snapshot();
    auto failure = errc::none;
    const auto result = source->visit_event_records(
      at_.revision + 1, last, [&](revision at, const mvcc::event_record& record) {
        if (at.main != at_.revision) {
          add(change);
          change.clear();
          if (is_full())
            return false;
          at_.revision = at.main;
        }
        mvcc::event next;
        failure = source->read_event(at, record, next);
        serializer.append(next, record.stamp, change);
        return failure == errc::none;
      });
    add(change);
    return result == errc::none && failure == errc::none && (at_.revision == last || is_full());
  }

  void add(const std::string& change) {
    if (change.empty())
      return;
    constexpr int length_delimited = 2;
    append_varint((ChangesResponse::kChangesFieldNumber << 3) | length_delimited, page_);
    append_varint(change.size(), page_);
    page_ += change;
  }

  bool is_full() const {
    return page_.size() >= page_bytes_;
  }

  bool has_more() const {
    return at_.index < newest_.index || at_.revision < newest_.revision;
  }

  const mvcc::store& store_;
  const cluster_id cluster_;
  const std::size_t page_bytes_;
  const change_journal::point newest_;
  /// The position after `page_`.
  change_journal::point at_;
  std::string page_;
};

} // namespace

std::string read_page(const mvcc::store& store, cluster_id cluster,
                      const troupepb::ChangesRequest& request, std::size_t page_bytes) {
  return page_builder{store, cluster, page_bytes}.build(request);
}

} // namespace troupe::changes
