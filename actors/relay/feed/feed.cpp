#include "actors/relay/feed/feed.hpp"

#include "actors/client/transport/call_of.hpp"
#include "actors/relay/feed/hub_link.hpp"
#include "actors/relay/feed/upstream_watch.hpp"
#include "actors/runtime/log/log.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <utility>

namespace troupe::relays {

namespace {

constexpr std::chrono::milliseconds feed_tick_interval{100};
constexpr std::chrono::seconds revision_read_timeout{5};

/// How long the feed is `unusable` after progress that may have overtaken events.
constexpr std::chrono::minutes unproven_progress_period{1};

} // namespace

class feed::impl : public std::enable_shared_from_this<impl> {
public:
  impl(caf::actor_system& system, std::shared_ptr<clients::event_loop> loop,
       clients::connection& upstream, feed_config config, feed_handlers handlers,
       metrics::meter meter)
      : system_(system), loop_(std::move(loop)), upstream_(upstream), config_(std::move(config)),
        handlers_(std::move(handlers)), meter_(std::move(meter)), prefixes_(config_.prefixes),
        monitor_(request_key_of(prefixes_.ranges().front())) {
    current_.upstream_watches = prefixes_.ranges().size();
    shared_ = current_;
    tick_at(loop_->now());
  }

  void note_revision(std::int64_t main) {
    for (auto known = acknowledged_->load(); known < main;)
      if (acknowledged_->compare_exchange_weak(known, main))
        break;
  }

  void note_term(std::uint64_t term) {
    term_->store(std::max(term_->load(), term));
  }

  void request_revision(std::int64_t main) {
    note_revision(main);
    if (!history_ || main <= std::max(history_->requested, history_->core.published()))
      return;
    history_->requested = main;
    step({});
  }

  void note_compaction(std::int64_t floor) {
    if (!history_)
      return;
    note_revision(floor);
    history_->link.raise_floor(floor);
    publish_nothing();
  }

  feed_statistics statistics() const {
    const std::lock_guard lock{mutex_};
    return shared_;
  }

private:
  /// Everything that belongs to one upstream history.
  struct history {
    history(impl& owner, std::int64_t start)
        : core(owner.config_, owner.prefixes_.ranges().size(), start),
          link(owner.system_, owner.loop_, owner.task_for(&impl::on_requests), start,
               owner.acknowledged_, owner.meter_) {}

    feed_core core;
    hub_link link;
    /// By prefix.
    std::deque<upstream_watch> watches;
    std::map<std::uint64_t, upstream_watch> catch_ups;
    /// The highest argument of `request_revision`.
    std::int64_t requested = 0;
  };

  /// Returns a task for the loop that does nothing once the feed is destroyed.
  std::function<void()> task_for(void (impl::*work)()) {
    return [weak = weak_from_this(), work] {
      if (const auto self = weak.lock())
        ((*self).*work)();
    };
  }

  void tick_at(time_point when) {
    tick_ = loop_->start_timer(when, [this] {
      if (history_)
        history_->link.drop_abandoned_progress_requests();
      step({}, true);
      tick_at(loop_->now() + feed_tick_interval);
    });
  }

  void on_requests() {
    feed_output out;
    if (history_)
      history_->link.receive(history_->core, monitor_, prefixes_, out);
    step(std::move(out));
  }

  void on_continuation() {
    continuation_posted_ = false;
    step({});
  }

  void on_live_update(std::size_t prefix, upstream_watch::update news) {
    feed_output out;
    if (news.created)
      handlers_.on_new_stream();
    current_.reconnects += news.reconnected ? 1 : 0;
    current_.events_received += news.events.size();
    if (news.is_unproven)
      note_unproven_progress();
    auto& core = history_->core;
    if (news.compact_revision > core.published() + 1) {
      ++current_.compactions_missed;
      log::warn("upstream compacted events before the relay received them; canceling its watches",
                {{"revision", core.published()}, {"compact-revision", news.compact_revision}});
      core.on_compacted(news.compact_revision, out);
    } else if (news.through > 0) {
      core.on_events(prefix, std::move(news.events), news.through, out);
    }
    step(std::move(out));
  }

  void note_unproven_progress() {
    const auto now = loop_->now();
    if (std::exchange(unproven_until_, now + unproven_progress_period) == time_point::min())
      log::warn(
        "this etcd can send watch progress ahead of events; forwarding reads while keys "
        "outside the relay's prefixes change",
        {{"hint", "upgrade to etcd 3.4.31 or 3.5.13, or run the relay without --prefixes"}});
  }

  void on_catch_up_update(std::uint64_t id, upstream_watch::update news) {
    feed_output out;
    auto& pool = history_->core.catch_ups();
    if (news.compact_revision > 0)
      pool.on_compacted(id, news.compact_revision, out.history);
    else if (news.through > 0
             && (!news.is_unproven || pool.require_prefixes(id, loop_->now(), out.history)))
      pool.on_events(id, news.range, std::move(news.events), news.through);
    step(std::move(out));
  }

  /// Carries out `out`, and whatever else has become due.
  void step(feed_output out, bool is_tick = false) {
    const auto now = loop_->now();
    note_term(monitor_.newest_term());
    feed_update update;
    for (const auto& next : out.publications) {
      update.events.insert(update.events.end(), next.events.begin(), next.events.end());
      update.lost |= next.lost;
    }
    if (!monitor_.mismatch().empty())
      end_history();
    else if (history_)
      advance(out, now, is_tick);
    else if (monitor_.header().revision() > 0)
      begin_history();
    if (const auto request = monitor_.next_read(now, acknowledged_->load()))
      read_ = upstream_.call(
        *request, {.deadline = now + revision_read_timeout, .require_leader = true},
        [this](const clients::call_status& status, const etcdserverpb::RangeResponse& response) {
          monitor_.on_read(status, response, loop_->now());
          step({});
        });
    report(now);
    update.state = state(now);
    update.cluster = monitor_.header().cluster_id();
    update.through = current_.revision;
    if (std::exchange(state_, update.state) != update.state || !out.publications.empty())
      handlers_.on_update(std::move(update));
  }

  feed_state state(time_point now) const {
    if (current_.problem == not_connected && current_.resets == 0 && now < starting_until_)
      return feed_state::interrupted;
    if (!current_.problem.empty() || now < unproven_until_)
      return feed_state::unusable;
    return std::ranges::all_of(history_->watches, &upstream_watch::is_working)
             ? feed_state::following
             : feed_state::interrupted;
  }

  void advance(feed_output& out, time_point now, bool is_tick) {
    auto& [core, link, watches, catch_ups, requested] = *history_;
    for (const auto& [id, watch] : catch_ups)
      if (watch.lacks_progress(now))
        core.catch_ups().require_prefixes(id, now, out.history);
    core.advance(now, is_tick, out);
    published_->store(core.published());
    link.send(out, term_t{monitor_.newest_term()});
    link.release_progress_requests(monitor_.last_read_within(core.published()));
    for (const auto& next : out.history.started) {
      ++current_.catch_ups_started;
      catch_ups.try_emplace(next.id, upstream_, monitor_, next.ranges,
                            upstream_watch::fragments::on,
                            [this, id = next.id](upstream_watch::update&& news) {
                              on_catch_up_update(id, std::move(news));
                            });
    }
    for (const auto id : out.history.stopped)
      catch_ups.erase(id);
    if (out.history.more && !std::exchange(continuation_posted_, true))
      loop_->post(task_for(&impl::on_continuation));

    const auto wanted = std::max({core.wanted_revision(), monitor_.header().revision(), requested});
    for (std::size_t prefix = 0; prefix < watches.size(); ++prefix)
      watches[prefix].steer(core.is_paused(prefix) || !handlers_.may_publish(), wanted, now);
    for (auto& [id, watch] : catch_ups)
      watch.steer(core.catch_ups().is_paused(id), core.catch_ups().wanted_revision(id), now);
  }

  void begin_history() {
    const auto& header = monitor_.header();
    history_.emplace(*this, header.revision());
    const auto& ranges = prefixes_.ranges();
    for (std::size_t prefix = 0; prefix < ranges.size(); ++prefix)
      history_->watches.emplace_back(
        upstream_, monitor_, std::vector<upstream_range>{{ranges[prefix], header.revision() + 1}},
        upstream_watch::fragments::off,
        [this, prefix](upstream_watch::update&& news) { on_live_update(prefix, std::move(news)); });
    published_->store(header.revision());
    publish_nothing();
    handlers_.on_ready({history_->link.hub(),
                        history_->link.history(),
                        {cluster_id{header.cluster_id()}, member_id{header.member_id()}},
                        [published = published_, acknowledged = acknowledged_] {
                          return std::max(published->load(), acknowledged->load());
                        },
                        term_});
  }

  void end_history() {
    const auto reason = monitor_.mismatch();
    ++current_.resets;
    log::error("upstream history has changed; ending all watch streams", {{"error", reason}});
    handlers_.on_reset(reason);
    history_.reset();
    read_.reset();
    monitor_ = upstream_monitor{request_key_of(prefixes_.ranges().front())};
    acknowledged_->store(0);
    term_->store(0);
  }

  /// Sends the hub the current term and compaction floor.
  void publish_nothing() {
    const auto published = history_->core.published();
    feed_output out{.publications = {{.first = published + 1, .last = published}}};
    history_->link.send(out, term_t{monitor_.newest_term()});
  }

  std::string problem(time_point now) const {
    if (!monitor_.problem().empty())
      return monitor_.problem();
    if (!history_)
      return not_connected;
    for (const auto& watch : history_->watches)
      if (auto text = watch.problem(now); !text.empty())
        return text;
    return {};
  }

  void report(time_point now) {
    const auto before = std::exchange(current_.problem, problem(now));
    const bool following = current_.problem.empty();
    current_.upstream_revision = monitor_.newest_revision();
    current_.revision = history_ ? history_->core.published() : 0;
    current_.lag_revisions =
      std::max<std::int64_t>(current_.upstream_revision - current_.revision, 0);
    current_.ring_bytes = history_ ? history_->core.ring().bytes() : 0;
    current_.ring_oldest_revision = history_ ? history_->core.ring().first() : 0;
    current_.catch_ups_running = history_ ? history_->core.catch_ups().running() : 0;
    current_.catch_ups_waiting = history_ ? history_->core.catch_ups().waiting() : 0;
    current_.catch_up_bytes = history_ ? history_->core.catch_ups().bytes() : 0;
    if (current_.problem != before && following)
      log::info("following the upstream", {{"revision", current_.revision}});
    else if (current_.problem != before && current_.problem != not_connected)
      log::warn("not following the upstream; retrying", {{"error", current_.problem}});
    if (following != before.empty())
      handlers_.on_leader(following);
    const std::lock_guard lock{mutex_};
    shared_ = current_;
  }

  caf::actor_system& system_;
  std::shared_ptr<clients::event_loop> loop_;
  clients::connection& upstream_;
  feed_config config_;
  feed_handlers handlers_;
  metrics::meter meter_;
  prefix_set prefixes_;
  /// The highest revision of a forwarded response. The hub reads it.
  std::shared_ptr<std::atomic<std::int64_t>> acknowledged_ =
    std::make_shared<std::atomic<std::int64_t>>(0);
  std::shared_ptr<std::atomic<std::int64_t>> published_ =
    std::make_shared<std::atomic<std::int64_t>>(0);
  std::shared_ptr<std::atomic<std::uint64_t>> term_ =
    std::make_shared<std::atomic<std::uint64_t>>(0);
  upstream_monitor monitor_;
  /// Empty until the monitor's first read.
  std::optional<history> history_;
  clients::operation_ptr read_;
  clients::operation_ptr tick_;
  bool continuation_posted_ = false;
  feed_state state_ = feed_state::interrupted;
  /// The clients of a restarted relay return at once, and their lists are worth this wait.
  time_point starting_until_ = loop_->now() + std::chrono::seconds{2};
  time_point unproven_until_ = time_point::min();
  feed_statistics current_;
  /// Guards `shared_`, the copy of `current_` for other threads.
  mutable std::mutex mutex_;
  feed_statistics shared_;
};

feed::feed(caf::actor_system& system, std::shared_ptr<clients::event_loop> loop,
           clients::connection& upstream, feed_config config, feed_handlers handlers,
           metrics::meter meter)
    : impl_(std::make_shared<impl>(system, std::move(loop), upstream, std::move(config),
                                   std::move(handlers), std::move(meter))) {}

feed::~feed() = default;

void feed::note_revision(std::int64_t revision) {
  impl_->note_revision(revision);
}

void feed::note_term(std::uint64_t term) {
  impl_->note_term(term);
}

void feed::request_revision(std::int64_t revision) {
  impl_->request_revision(revision);
}

void feed::note_compaction(std::int64_t revision) {
  impl_->note_compaction(revision);
}

feed_statistics feed::statistics() const {
  return impl_->statistics();
}

} // namespace troupe::relays
