#include "actors/client/api/update_feed.hpp"

#include "actors/client/api/errors.hpp"
#include "actors/client/dial/token_errors.hpp"
#include "actors/client/recipes/cluster_observer.hpp"
#include "actors/client/recipes/range_copy.hpp"
#include "actors/client/recipes/range_pager.hpp"
#include "actors/client/recipes/resumable_watch.hpp"
#include "actors/client/recipes/retry.hpp"
#include "actors/client/recipes/wait_queue.hpp"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

namespace troupe::clients {

namespace {

using namespace std::chrono_literals;

/// Holds the next update until the subscriber has acknowledged the last one.
template <class Update>
class buffered_feed : public update_feed {
public:
  buffered_feed(const call_context& on, feed_handlers<Update> handlers)
      : on{on}, handlers_{std::move(handlers)} {
    start_timer_ =
      on.start_timer(handlers_.start_timeout.value_or(on.timeout), [this] { end(start_error); });
  }

  void acknowledge() override {
    unacknowledged_ = false;
    flush();
  }

  /// Ends the subscription in a later task. Call it in place of starting a source.
  void refuse(const char* reason) {
    start_error = kv::error{kv::error_code::invalid_argument, reason};
    start_timer_ = on.start_timer({}, [this] { end(start_error); });
  }

protected:
  void mark_started() {
    if (std::exchange(start_timer_, nullptr))
      handlers_.on_started();
  }

  bool has_started() const {
    return start_timer_ == nullptr;
  }

  /// Delivers `pending`, and then the end, if the subscriber is ready. May destroy the feed.
  void flush() {
    if (pending && !unacknowledged_) {
      unacknowledged_ = true;
      handlers_.on_update(*std::exchange(pending, std::nullopt));
      on_delivered();
    }
    if (!pending && end_) {
      const auto reason = *end_;
      std::exchange(handlers_.on_end, nullptr)(reason);
    }
  }

  /// May destroy the feed.
  void end(const kv::error& reason) {
    end_ = reason;
    flush();
  }

  virtual void on_delivered() {}

  call_context on;
  std::optional<Update> pending;
  /// The error if the subscription is not established in time.
  kv::error start_error{kv::error_code::timeout, "timed out while subscribing"};

private:
  feed_handlers<Update> handlers_;
  operation_ptr start_timer_;
  bool unacknowledged_ = false;
  std::optional<kv::error> end_;
};

/// Reports a state, of which only the newest version matters.
template <class Update>
class state_feed : public buffered_feed<Update> {
public:
  using buffered_feed<Update>::buffered_feed;

  void publish(Update state) {
    this->mark_started();
    this->pending = std::move(state);
    this->flush();
  }

  auto end_handler() {
    return [this](const call_status& status) { this->end(read_error_of(status)); };
  }

  operation_ptr observer;
};

class watch_feed : public buffered_feed<kv::changes> {
public:
  using buffered_feed::buffered_feed;

  void watch(const kv::watch& request) {
    wire::watch_request create{.keys = request.keys,
                               .start_revision = request.start_revision,
                               .progress_notify = true,
                               .with_previous = request.with_previous,
                               .fragment = true};
    watch_ =
      start_watch(on.to, std::move(create),
                  {.on_response = [this](wire::watch_response&& response) { add(response); },
                   .on_end =
                     [this](const call_status& status, const wire::watch_response& canceled) {
                       const auto reason = status.ok() ? error_of(canceled) : read_error_of(status);
                       stop_watch();
                       on_watch_ended(reason, is_relay_reset(status)
                                                || reason.code() == kv::error_code::compacted);
                     },
                   .on_created =
                     [this](const wire::response_header&) {
                       mark_started();
                       if (std::exchange(was_interrupted_, false))
                         on_resumed(watch_->next_revision() - 1);
                     },
                   .on_interrupted =
                     [this](const call_status& status) {
                       start_error = read_error_of(status);
                       was_interrupted_ = true;
                     }});
    schedule_progress_request();
  }

  void request_progress() override {
    if (watch_)
      watch_->request_progress();
  }

protected:
  virtual void on_watch_ended(const kv::error& reason, bool /*history_is_gone*/) {
    end(reason);
  }

  /// A new stream continues after `revision`.
  virtual void on_resumed(std::int64_t /*revision*/) {}

  /// Takes events, progress or a reset. May destroy the feed.
  virtual void publish(kv::changes update) {
    if (!update.reset && update.events.empty())
      return;
    if (update.reset || !pending) {
      pending = std::move(update);
    } else {
      std::ranges::move(update.events, std::back_inserter(pending->events));
      pending->revision = update.revision;
    }
    control_flow();
    flush();
  }

  void on_delivered() override {
    pending_bytes_ = 0;
    control_flow();
  }

  void hold_events(bool held) {
    is_held_ = held;
    control_flow();
  }

  void stop_watch() {
    progress_timer_.reset();
    watch_.reset();
    is_held_ = was_interrupted_ = false;
  }

  std::chrono::milliseconds progress_interval = 1min;

private:
  static constexpr std::size_t max_pending_bytes = std::size_t{1} << 20;

  void add(wire::watch_response& response) {
    for (const auto& event : response.events)
      pending_bytes_ += sizeof(event) + event.current.key.size() + event.current.value.size()
                        + (event.previous ? event.previous->value.size() : 0);
    publish({.events = std::move(response.events), .revision = watch_->next_revision() - 1});
  }

  void control_flow() {
    if (watch_ && (is_held_ || pending_bytes_ >= max_pending_bytes))
      watch_->pause();
    else if (watch_)
      watch_->resume();
  }

  /// Keeps the position of a quiet watch recent, so that it does not resume into a compaction.
  void schedule_progress_request() {
    progress_timer_ = on.start_timer(progress_interval, [this] {
      watch_->request_progress();
      schedule_progress_request();
    });
  }

  std::unique_ptr<resumable_watch> watch_;
  operation_ptr progress_timer_;
  std::size_t pending_bytes_ = 0;
  bool is_held_ = false;
  bool was_interrupted_ = false;
};

/// Reads the keys and watches from the next revision. Does both again after a compaction, or if the
/// cluster has another history after a reconnect.
class follow_feed : public watch_feed {
public:
  /// Without `request.apply`, it serves a `kv::follow`.
  follow_feed(const call_context& on, cache_follow request, feed_handlers<kv::changes> handlers)
      : watch_feed{on, std::move(handlers)}, request_{std::move(request)} {
    progress_interval =
      std::clamp<std::chrono::milliseconds>(request_.progress_interval, 100ms, 24h);
    read_state();
  }

private:
  void read_state() {
    stop_watch();
    pager_.emplace(kv::range{request_.keys});
    state_ = {.reset = true};
    state_bytes_ = 0;
    witness_.reset();
    read_page();
  }

  void read_page() {
    step_ = on.to.call(pager_->request(), on.options(),
                       [this](const call_status& status, wire::range_response&& page) {
                         if (status.ok())
                           add_page(page);
                         else
                           on_read_failed(status);
                       });
  }

  void add_page(wire::range_response& page) {
    if (std::exchange(cluster_, page.header.cluster) != page.header.cluster
        && pager_->revision() > 0)
      return read_state();
    pager_->advance(page);
    if (!request_.apply || pager_->done())
      mark_started();
    for (auto& pair : page.entries) {
      state_bytes_ += range_copy::footprint(pair.key.size() + pair.value.size());
      state_.events.push_back({.current = std::move(pair)});
    }
    if (request_.apply && state_bytes_ > request_.max_bytes)
      return end_as_too_large();
    if (!pager_->done())
      return read_page();
    state_.revision = pager_->revision();
    state_.cluster = {cluster_};
    watch({.keys = request_.keys, .start_revision = state_.revision + 1});
    publish(std::exchange(state_, {}));
  }

  void publish(kv::changes update) override {
    if (!update.events.empty())
      witness_ = *std::ranges::max_element(update.events.rbegin(), update.events.rend(), {},
                                           [](const auto& x) { return x.current.mod_revision; });
    if (!request_.apply)
      watch_feed::publish(std::move(update));
    else if (request_.apply(std::move(update)))
      on_delivered();
    else
      end_as_too_large();
  }

  void end_as_too_large() {
    end(kv::error{kv::error_code::too_large,
                  "the keys from \"" + request_.keys.key + "\" need more than "
                    + std::to_string(request_.max_bytes)
                    + " bytes; raise cache_options::max_bytes or cache fewer keys"});
  }

  /// A restored cluster lacks the revision, or has other contents there.
  void on_resumed(std::int64_t revision) override {
    hold_events(true);
    const auto keys = witness_ ? kv::key_range{witness_->current.key} : request_.keys;
    step_ = call_with_retries(
      on.to, wire::range_request{{.keys = keys, .limit = 1, .revision = revision}},
      [this](const call_status& status, wire::range_response response) {
        const auto found = wire::result_of(kv::get{}, response).found;
        const bool matches = witness_ && !witness_->deleted ? found == witness_->current : !found;
        if (status.ok() && matches && response.header.cluster == cluster_)
          hold_events(false);
        else
          read_state();
      });
  }

  void on_read_failed(const call_status& status) {
    const auto reason = read_error_of(status);
    const bool temporary = status.is_transient() || reason.code() == kv::error_code::overloaded;
    if (pager_->shrink_after(status.code))
      read_page();
    else if (reason.code() == kv::error_code::compacted
             || reason.code() == kv::error_code::future_revision)
      read_state();
    else if (temporary && has_started())
      step_ = on.start_timer(200ms, [this] { read_page(); });
    else
      end(reason);
  }

  void on_watch_ended(const kv::error& reason, bool history_is_gone) override {
    step_.reset();
    if (history_is_gone)
      read_state();
    else
      end(reason);
  }

  cache_follow request_;
  std::optional<range_pager> pager_;
  kv::changes state_;
  std::size_t state_bytes_ = 0;
  std::uint64_t cluster_ = 0;
  /// The newest change of a key. Empty if there has been no key.
  std::optional<kv::event> witness_;
  operation_ptr step_;
};

class snapshot_feed : public buffered_feed<kv::snapshot_part> {
public:
  snapshot_feed(const call_context& on, feed_handlers<kv::snapshot_part> handlers)
      : buffered_feed{on, std::move(handlers)} {
    open();
  }

private:
  static constexpr std::size_t max_pending_bytes = std::size_t{1} << 20;

  void open() {
    stream_ = on.to.open(rpc_method::maintenance_snapshot, {},
                         {.on_message = [this](const blob& bytes) { add(bytes); },
                          .on_end = [this](const call_status& status) { on_end(status); }});
    stream_->write({});
    stream_->close_writes();
  }

  void add(const blob& response) {
    std::string bytes;
    if (!wire::decode(response.view(), wire::message(wire::from{3}, bytes)))
      return on_end(connection::malformed_response());
    mark_started();
    if ((pending ? *pending : pending.emplace()).bytes.append(bytes).size() >= max_pending_bytes)
      stream_->pause();
    flush();
  }

  void on_delivered() override {
    if (stream_)
      stream_->resume();
  }

  void on_end(const call_status& status) {
    stream_.reset();
    if (status.token_expired && !has_started() && token_retries_++ < dial::max_token_retries)
      return open();
    if (!status.ok() || !has_started())
      return end(read_error_of(status.ok() ? connection::malformed_response() : status));
    (pending ? *pending : pending.emplace()).is_last = true;
    end(kv::error{kv::error_code::canceled, "the snapshot is complete"});
  }

  connection_stream_ptr stream_;
  int token_retries_ = 0;
};

} // namespace

feed_ptr start_feed(const call_context& on, const kv::snapshot& /*request*/,
                    feed_handlers<kv::snapshot_part> handlers) {
  return std::make_unique<snapshot_feed>(on, std::move(handlers));
}

feed_ptr start_feed(const call_context& on, const kv::watch& request,
                    feed_handlers<kv::changes> handlers) {
  auto feed = std::make_unique<watch_feed>(on, std::move(handlers));
  // A server accepts an empty key, which never changes, and calls a negative revision compacted.
  if (request.keys.key.empty() && request.keys.range_end.empty())
    feed->refuse("a watch needs a key; kv::prefix(\"\") names all keys");
  else if (request.start_revision < 0)
    feed->refuse("the start revision of a watch must not be negative");
  else
    feed->watch(request);
  return feed;
}

feed_ptr start_feed(const call_context& on, const kv::follow& request,
                    feed_handlers<kv::changes> handlers) {
  return start_feed(on, cache_follow{request.keys, 0, nullptr, request.progress_interval},
                    std::move(handlers));
}

feed_ptr start_feed(const call_context& on, const cache_follow& request,
                    feed_handlers<kv::changes> handlers) {
  return std::make_unique<follow_feed>(on, request, std::move(handlers));
}

feed_ptr start_feed(const call_context& on, const kv::observe_election& request,
                    feed_handlers<kv::election_status> handlers) {
  auto feed = std::make_unique<state_feed<kv::election_status>>(on, std::move(handlers));
  feed->observer = observe_queue(
    on.to, request.name,
    [&feed = *feed](wire::range_response first) {
      feed.publish({.leader = wire::result_of(kv::get{}, first).found});
    },
    feed->end_handler());
  return feed;
}

feed_ptr start_feed(const call_context& on, const kv::observe_cluster& request,
                    feed_handlers<kv::cluster_status> handlers) {
  auto feed = std::make_unique<state_feed<kv::cluster_status>>(on, std::move(handlers));
  feed->observer = observe_cluster(
    on.to, std::max(bounded(request.poll_interval), 10ms),
    [&feed = *feed](const kv::cluster_status& view) { feed.publish(view); }, feed->end_handler());
  return feed;
}

} // namespace troupe::clients
