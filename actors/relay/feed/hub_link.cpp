#include "actors/relay/feed/hub_link.hpp"

#include "actors/runtime/failure/failure.hpp"
#include "actors/watch/hub/watch_hub.hpp"

#include <algorithm>
#include <caf/actor_cast.hpp>
#include <caf/actor_system.hpp>
#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <iterator>
#include <mutex>
#include <utility>
#include <vector>

namespace troupe::relays {

/// Hands the actors' requests to the loop. It needs no bound, because every sender waits for its
/// response before it asks again. Thread-safe.
class hub_inbox {
public:
  struct contents {
    std::deque<watch::read_history> reads;
    std::vector<watch::fill_previous> fills;
    std::vector<watch::ask_progress> progress_requests;
    bool flushed = false;
  };

  hub_inbox(std::shared_ptr<clients::event_loop> loop, std::function<void()> wake)
      : loop_(std::move(loop)), wake_(std::move(wake)) {}

  template <class Change>
  void add(const Change& change) {
    const std::lock_guard lock{mutex_};
    if (!loop_)
      return;
    change(contents_);
    if (!std::exchange(woken_, true))
      loop_->post(wake_);
  }

  /// Leaves the reads beyond `reads_per_step`, and wakes the loop again for them.
  contents take() {
    const std::lock_guard lock{mutex_};
    contents taken{.fills = std::exchange(contents_.fills, {}),
                   .progress_requests = std::exchange(contents_.progress_requests, {}),
                   .flushed = std::exchange(contents_.flushed, false)};
    auto& reads = contents_.reads;
    for (; !reads.empty() && taken.reads.size() < reads_per_step; reads.pop_front())
      taken.reads.push_back(std::move(reads.front()));
    woken_ = !reads.empty();
    if (woken_)
      loop_->post(wake_);
    return taken;
  }

  /// Drops all requests, now and later.
  void close() {
    contents dropped;
    const std::lock_guard lock{mutex_};
    loop_.reset();
    std::swap(dropped, contents_);
  }

private:
  std::mutex mutex_;
  std::shared_ptr<clients::event_loop> loop_;
  std::function<void()> wake_;
  bool woken_ = false;
  contents contents_;
};

namespace {

using inbox_actor = watch::history_actor::extend<caf::reacts_to<watch::progress_point>>;

inbox_actor::behavior_type inbox_behavior(inbox_actor::pointer self,
                                          const std::shared_ptr<hub_inbox>& inbox) {
  self->set_exception_handler(failure_of);
  using contents = hub_inbox::contents;
  return {
    [inbox](const watch::read_history& read) {
      inbox->add([&](contents& to) { to.reads.push_back(read); });
    },
    [inbox](const watch::fill_previous& fill) {
      inbox->add([&](contents& to) { to.fills.push_back(fill); });
    },
    [inbox](const watch::progress_point&) { inbox->add([](contents& to) { to.flushed = true; }); },
  };
}

} // namespace

hub_link::hub_link(caf::actor_system& system, std::shared_ptr<clients::event_loop> loop,
                   std::function<void()> wake, std::int64_t start,
                   std::shared_ptr<const std::atomic<std::int64_t>> acknowledged,
                   metrics::meter meter)
    : inbox_(std::make_shared<hub_inbox>(std::move(loop), std::move(wake))) {
  const auto receiver = system.spawn(inbox_behavior, inbox_);
  history_ = receiver;
  flush_listener_ = receiver;
  // A relay has no Raft actors that a long fan-out could delay, so its slices stay large.
  const watch::hub_limits limits{.slice_of_long_run = watch::hub_limits{}.slice};
  const auto host = std::make_shared<watch::hub_host>(start, history_, std::move(meter), limits);
  host->acknowledged_revision = [acknowledged = std::move(acknowledged)] {
    return acknowledged->load();
  };
  host->defer_progress = [inbox = inbox_](const watch::ask_progress& request) {
    inbox->add([&](hub_inbox::contents& to) { to.progress_requests.push_back(request); });
  };
  hub_ = system.spawn(watch::hub_behavior, host);
}

hub_link::~hub_link() {
  inbox_->close();
  caf::anon_send_exit(hub_, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(history_, caf::exit_reason::user_shutdown);
}

void hub_link::receive(feed_core& core, upstream_monitor& monitor, const prefix_set& prefixes,
                       feed_output& out) {
  auto taken = inbox_->take();
  for (const auto& fill : taken.fills) {
    core.fill_previous(*fill.batch, fill.which);
    caf::anon_send(fill.reply_to, watch::previous_filled{fill.request});
  }
  if (taken.flushed)
    core.on_hub_flushed(out);
  for (const auto& asked : taken.progress_requests)
    progress_requests_.push_back({monitor.request_read(), asked.request, asked.reply_to.address()});
  for (auto& asked : taken.reads) {
    const auto id = ++last_read_id_;
    reads_.emplace(id, pending_read{asked.request, asked.reply_to});
    const auto prefix = prefixes.index_of(asked.interest.keys);
    if (!prefix) {
      out.history.answers.push_back({.id = id, .error = errc::permission_denied});
      continue;
    }
    core.read({.id = id,
               .prefix = *prefix,
               .interest = std::move(asked.interest),
               .window = {std::max<std::int64_t>(asked.first, 1), asked.last, asked.max_bytes}},
              out);
  }
}

void hub_link::send(feed_output& out, term_t term) {
  for (auto& next : out.publications)
    caf::anon_send(hub_, watch::publish{.first = next.first,
                                        .last = next.last,
                                        .events = std::make_shared<std::vector<mvcc::event>>(
                                          std::move(next.events)),
                                        .floor = floor_,
                                        .term = term,
                                        .lost = next.lost});
  if (out.flush_hub)
    caf::anon_send(hub_, watch::ask_progress{.reply_to = flush_listener_});
  for (auto& answer : out.history.answers) {
    const auto read = std::move(reads_.extract(answer.id).mapped());
    caf::anon_send(read.reply_to, watch::history_part{.request = read.request,
                                                      .events = std::move(answer.found.events),
                                                      .last = answer.found.last,
                                                      .error = answer.error,
                                                      .floor = answer.floor});
  }
}

void hub_link::raise_floor(std::int64_t floor) {
  floor_ = std::max(floor_, floor);
}

void hub_link::release_progress_requests(std::uint64_t read) {
  auto& waiting = progress_requests_;
  for (; !waiting.empty() && waiting.front().read <= read; waiting.pop_front())
    if (auto listener = caf::actor_cast<watch::progress_listener>(waiting.front().reply_to))
      caf::anon_send(hub_, watch::ask_progress{.request = waiting.front().request,
                                               .reply_to = std::move(listener),
                                               .requested = true,
                                               .is_released = true});
}

void hub_link::drop_abandoned_progress_requests() {
  std::erase_if(progress_requests_, [](const progress_request& x) {
    return !caf::actor_cast<caf::strong_actor_ptr>(x.reply_to);
  });
}

} // namespace troupe::relays
