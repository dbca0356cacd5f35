#include "actors/sim/cluster/letters.hpp"

#include <fmt/format.h>

namespace troupe::sim {

std::string show(entry_id id) {
  return fmt::format("{}/{}", id.term.value, id.index.value);
}

namespace {

template <class... Functions>
struct overloaded : Functions... {
  using Functions::operator()...;
};

std::string text_of(const raft::peer_message& message) {
  return std::visit(
    overloaded{
      [](const request_vote& x) {
        return fmt::format("{} term={} last={}", x.pre ? "pre_vote" : "request_vote", x.term.value,
                           show(x.last));
      },
      [](const request_vote_reply& x) {
        return fmt::format("{} term={} granted={}", x.pre ? "pre_vote_reply" : "vote", x.term.value,
                           x.granted);
      },
      [](const append& x) {
        return fmt::format("append term={} prev={} entries={} commit={} round={}", x.term.value,
                           show(x.prev), x.entries.size(), x.commit.value, x.read_round);
      },
      [](const append_reply& x) {
        return fmt::format("append_reply term={} success={} match={} round={}", x.term.value,
                           x.success, x.match.value, x.read_round);
      },
      [](const lead_promise& x) {
        return fmt::format("lead_promise term={} round={}", x.term.value, x.round);
      },
      [](const lag_report_v1& x) {
        return fmt::format("lag_report window={} log={} apply={} healthy={}", x.window_ms,
                           x.log_lag_ms, x.apply_lag_ms, x.healthy);
      },
      [](const apply_progress_v1& x) {
        return x.is_request ? fmt::format("progress_request quorum={}", x.quorum_applied.value)
                            : fmt::format("progress applied={} busy_ms={}", x.applied.value,
                                          x.busy_ns / 1'000'000);
      },
      [](const timeout_now& x) { return fmt::format("timeout_now term={}", x.term.value); },
      [](const forward_propose& x) {
        return fmt::format("forward_propose boot={} proposals={}", x.boot.value,
                           x.proposals.size());
      },
      [](const forward_propose_v2& x) {
        return fmt::format("forward_propose term={} boot={} proposals={}", x.term.value,
                           x.what.boot.value, x.what.proposals.size());
      },
      [](const link_probe_v1& x) { return fmt::format("link_probe hop={}", x.hop); },
      [](const torn_tail_v1& x) { return fmt::format("torn_tail last={}", show(x.last)); },
      [](const stop_notice_v1& x) {
        return std::string{x.is_request ? "stop_notice" : "stop_notice_reply"};
      },
      [](const forward_refused& x) {
        return fmt::format("forward_refused boot={} proposals={}", x.boot.value, x.counters.size());
      },
      [](const forward_read& x) { return fmt::format("forward_read round={}", x.round); },
      [](const forward_read_reply& x) {
        return fmt::format("forward_read_reply round={} error={} index={}", x.round,
                           static_cast<int>(x.error), x.index.value);
      },
    },
    message);
}

std::string text_of(const snapshot_message& message) {
  return std::visit(
    overloaded{
      [](const snapshot_offer& x) {
        return fmt::format("snapshot_offer {:x} at={} files={}", x.transfer & 0xffff, show(x.at),
                           x.files.size());
      },
      [](const snapshot_request& x) {
        return fmt::format("snapshot_request {:x} {}+{}", x.transfer & 0xffff, x.file, x.offset);
      },
      [](const snapshot_chunk& x) {
        return fmt::format("snapshot_chunk {:x} {}+{} bytes={}", x.transfer & 0xffff, x.file,
                           x.offset, x.content.size());
      },
      [](const snapshot_end& x) {
        return fmt::format("snapshot_end {:x} result={}", x.transfer & 0xffff,
                           static_cast<int>(x.result));
      },
      [](const state_mark_v1& x) {
        // The hash of the records covers a password's salt, which is not from the seed.
        return fmt::format("state_mark at={} keys={:x}", show(x.mark.at), x.mark.keys & 0xffff);
      },
      [](const state_wanted_v1& x) {
        return fmt::format("state_wanted behind={}", x.behind.value);
      },
    },
    message);
}

std::string text_of(const lease_message& message) {
  return std::visit(overloaded{
                      [](const forward_lease& x) {
                        return fmt::format("forward_lease boot={} questions={}", x.boot.value,
                                           x.questions.size());
                      },
                      [](const forward_lease_reply& x) {
                        return fmt::format("forward_lease_reply boot={} answers={} index={}",
                                           x.boot.value, x.answers.size(), x.index.value);
                      },
                    },
                    message);
}

} // namespace

std::string describe(const letter& what) {
  return std::visit([](const auto& message) { return text_of(message); }, what);
}

} // namespace troupe::sim
