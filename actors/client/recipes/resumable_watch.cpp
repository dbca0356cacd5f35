#include "actors/client/recipes/resumable_watch.hpp"

#include "actors/client/dial/token_errors.hpp"
#include "actors/client/recipes/progress_barrier.hpp"
#include "actors/client/recipes/retry.hpp"

#include <array>
#include <charconv>

namespace troupe::clients {

namespace {

/// The watch id of the response to a progress request.
constexpr std::int64_t whole_stream_id = -1;

/// Progress requests are dropped while this many writes wait for the transport.
constexpr int max_queued_writes = 64;

/// Returns whether a server of this version sends requested progress only after all older events.
bool orders_progress(std::string_view text) {
  using version = std::array<int, 3>;
  version parsed{};
  for (auto& part : parsed) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), part);
    if (error != std::errc{})
      return false;
    text.remove_prefix(std::min<std::size_t>(end - text.data() + 1, text.size()));
  }
  return parsed >= version{3, 5, 13} || (parsed >= version{3, 4, 31} && parsed < version{3, 5, 0});
}

// A handler may destroy the watch, so calling one is always the last step.
class watch_operation final : public resumable_watch {
public:
  watch_operation(connection& to, std::vector<wire::watch_request> requests,
                  watch_handlers handlers, call_options options, requested_progress progress)
      : to_{to}, requests_{std::move(requests)},
        handlers_{std::make_shared<const watch_handlers>(std::move(handlers))},
        options_{.token = std::move(options.token), .metadata = std::move(options.metadata)},
        verifies_progress_{progress != requested_progress::unverified},
        needs_version_{progress == requested_progress::verified_or_dropped}, backoff_{to.loop()} {
    open();
  }

  void pause() override {
    if (!std::exchange(paused_, true) && attempt_.created > 0)
      attempt_.stream->pause();
  }

  void resume() override {
    if (std::exchange(paused_, false) && attempt_.created > 0)
      attempt_.stream->resume();
  }

  void request_progress() override {
    progress_wanted_ = true;
    send_progress_request();
  }

  std::int64_t next_revision() const override {
    return std::ranges::min_element(requests_, {}, &wire::watch_request::start_revision)
      ->start_revision;
  }

  bool has_unordered_progress() const override {
    return attempt_.is_old_etcd;
  }

private:
  /// The state that ends with a stream.
  struct attempt {
    connection_stream_ptr stream;
    /// The number of watches that the member has created.
    std::size_t created = 0;
    int queued_writes = 0;
    /// The events of a revision that may continue in the next fragment.
    std::vector<kv::event> partial;
    operation_ptr version_check;
    /// Whether requested progress can be trusted; empty until the member's version is known.
    std::optional<bool> orders_progress;
    /// Not set if the member refuses to name its version, which only newer ones do.
    bool is_old_etcd = false;
    /// Made for the first notification that cannot be trusted.
    std::optional<progress_barrier> barrier;
  };

  void open() {
    auto options = options_;
    options.require_leader = true;
    attempt_.stream = to_.open(rpc_method::watch_watch, std::move(options),
                               {.on_message = [this](const blob& bytes) { receive(bytes); },
                                .on_end = [this](const call_status& status) { ended(status); },
                                .on_written = [this] { --attempt_.queued_writes; }});
    // etcd sends no progress while any watch of the stream starts after its revision. So those that
    // are furthest ahead repeat a revision, whose events `receive_events` drops.
    auto latest_start = next_revision();
    for (const auto& request : requests_)
      if (request.start_revision > latest_start)
        latest_start = request.start_revision - 1;
    for (auto request : requests_) {
      request.start_revision = std::min(request.start_revision, latest_start);
      write(wire::encode(wire::message(request)));
    }
  }

  void write(std::string request) {
    ++attempt_.queued_writes;
    attempt_.stream->write(blob{std::move(request)});
  }

  /// Waits for the creation, because etcd may respond to a progress request ahead of it.
  void send_progress_request() {
    if (!progress_wanted_ || attempt_.created < requests_.size() || attempt_.version_check)
      return;
    if (verifies_progress_ && !attempt_.orders_progress)
      check_version();
    else
      write_progress_request();
  }

  void write_progress_request() {
    progress_wanted_ = false;
    if (attempt_.queued_writes < max_queued_writes)
      write(wire::encode(wire::message(wire::from{3}, wire::message())));
  }

  void check_version() {
    auto options = options_;
    options.deadline = to_.loop().now() + std::chrono::seconds{5};
    options.endpoint = attempt_.stream->endpoint();
    attempt_.version_check =
      to_.call(wire::status_request{}, std::move(options),
               [this](const call_status& status, const wire::status_response& response) {
                 if (is_retryable(status) && needs_version_)
                   return attempt_.version_check.reset();
                 if (!is_retryable(status))
                   attempt_.orders_progress = orders_progress(response.version);
                 attempt_.is_old_etcd =
                   status.ok() ? !*attempt_.orders_progress : is_retryable(status);
                 attempt_.version_check.reset();
                 write_progress_request();
               });
  }

  void receive(const blob& bytes) {
    wire::watch_response response;
    if (!connection::parse(bytes, response))
      return finish(connection::malformed_response(), {});
    if (attempt_.barrier && attempt_.barrier->owns(response))
      receive_probe(response);
    else if (response.canceled)
      canceled(response);
    else if (response.created ? attempt_.created == requests_.size()
                              : position_of(response) >= attempt_.created)
      finish(connection::malformed_response(), {});
    else if (response.created)
      created(response.header);
    else if (response.events.empty())
      receive_progress(std::move(response));
    else
      receive_events(std::move(response));
  }

  std::size_t position_of(const wire::watch_response& response) const {
    const bool has_position = requests_.size() > 1 && !response.events.empty();
    return has_position ? static_cast<std::size_t>(response.watch_id) : 0;
  }

  void created(const wire::response_header& header) {
    if (++attempt_.created > 1)
      return send_progress_request();
    token_retries_ = 0;
    denial_.reset();
    backoff_.reset_delay();
    // etcd's grpc-proxy may send no revision.
    if (next_revision() == 0 && header.revision > 0)
      advance_past(header.revision);
    // Only now, so that a paused watch "from now" has its start revision.
    if (paused_)
      attempt_.stream->pause();
    send_progress_request();
    if (const auto handlers = handlers_; handlers->on_created)
      handlers->on_created(header);
  }

  void receive_events(wire::watch_response response) {
    if (attempt_.barrier)
      attempt_.barrier->abandon();
    auto& request = requests_[position_of(response)];
    auto& events = response.events;
    if (response.fragment || !attempt_.partial.empty())
      join_fragment(response);
    // etcd reads the revision of the creation after it has registered the watch, so the first
    // events can be older.
    events.erase(events.begin(), std::ranges::find_if(events, [&](const kv::event& event) {
                   return event.current.mod_revision >= request.start_revision;
                 }));
    if (events.empty())
      return;
    // The header's revision can be ahead of the events while the watch catches up.
    request.start_revision = events.back().current.mod_revision + 1;
    deliver(std::move(response));
  }

  /// Leaves `response` with the revisions that are complete, and holds back the rest.
  void join_fragment(wire::watch_response& response) {
    auto& events = response.events;
    auto& held = attempt_.partial;
    const auto last_revision = events.back().current.mod_revision;
    std::ranges::move(events, std::back_inserter(held));
    events.clear();
    const auto incomplete = std::ranges::find_if(held, [&](const kv::event& event) {
      return response.fragment && event.current.mod_revision == last_revision;
    });
    std::move(held.begin(), incomplete, std::back_inserter(events));
    held.erase(held.begin(), incomplete);
    response.fragment = false;
  }

  void receive_progress(wire::watch_response response) {
    if (requests_.size() > 1 && response.watch_id != whole_stream_id)
      return;
    const auto revision = response.header.revision;
    // Periodic notifications share a queue with the events in every version of etcd.
    const bool ordered =
      response.watch_id != whole_stream_id || attempt_.orders_progress.value_or(false);
    if (ordered && revision > 0 && attempt_.partial.empty())
      advance_past(revision);
    if (verifies_progress_) {
      const auto reached = next_revision() - 1;
      if (revision < reached || reached <= 0)
        return;
      if (revision > reached && !ordered && attempt_.partial.empty())
        confirm_progress(revision);
      response.header.revision = reached;
    }
    deliver(std::move(response));
  }

  void confirm_progress(std::int64_t revision) {
    if (!attempt_.barrier)
      attempt_.barrier.emplace(requests_.front().watch_id, std::ssize(requests_),
                               requests_.front().keys.key,
                               [this](std::string request) { write(std::move(request)); });
    attempt_.barrier->begin(revision);
  }

  void receive_probe(const wire::watch_response& probe) {
    const auto confirmed = attempt_.barrier->on_response(probe);
    if (confirmed < next_revision())
      return;
    advance_past(confirmed);
    wire::watch_response response{probe.header, whole_stream_id};
    response.header.revision = confirmed;
    deliver(std::move(response));
  }

  void advance_past(std::int64_t revision) {
    for (auto& request : requests_)
      request.start_revision = std::max(request.start_revision, revision + 1);
  }

  void deliver(wire::watch_response response) {
    const auto handlers = handlers_;
    handlers->on_response(std::move(response));
  }

  /// A denial gets one retry with a new token: etcd 3.4 reports an expired token as a denial, and a
  /// watch that started while authentication was off has no token.
  void canceled(const wire::watch_response& response) {
    const auto& reason = response.cancel_reason;
    const auto cause = cause_of(reason);
    if (cause == errc::too_many_requests) {
      attempt_.stream->avoid_endpoint();
      retry({.code = grpc_code::unavailable, .message = reason});
      return;
    }
    const bool denied = cause == errc::permission_denied;
    if ((denied || needs_login(cause)) && !denial_ && !options_.token
        && token_retries_++ < dial::max_token_retries && attempt_.stream->expire_token()) {
      if (denied)
        denial_ = response;
      retry({.code = grpc_code::unauthenticated, .message = reason, .token_expired = true});
      return;
    }
    finish({}, response);
  }

  void ended(call_status status) {
    if (status.ok())
      status = {.code = grpc_code::unavailable, .message = "the server closed the watch stream"};
    if (is_retryable(status)) {
      attempt_.stream->avoid_endpoint();
      retry(status);
    } else if (status.token_expired && token_retries_++ < dial::max_token_retries) {
      retry(status);
    } else if (const auto denial = denial_) { // The user is gone or has another password.
      finish({}, *denial);
    } else {
      finish(status, {});
    }
  }

  void retry(const call_status& status) {
    attempt_ = {};
    backoff_.start([this] { open(); });
    if (const auto handlers = handlers_; handlers->on_interrupted)
      handlers->on_interrupted(status);
  }

  void finish(const call_status& status, const wire::watch_response& canceled) {
    attempt_ = {};
    std::exchange(handlers_, {})->on_end(status, canceled);
  }

  connection& to_;
  /// Their start revisions are the positions of the watches.
  std::vector<wire::watch_request> requests_;
  /// Shared, so that a handler outlives a watch that it destroys.
  std::shared_ptr<const watch_handlers> handlers_;
  call_options options_;
  bool verifies_progress_;
  bool needs_version_;
  bool paused_ = false;
  bool progress_wanted_ = false;
  /// Since the watch was last created.
  int token_retries_ = 0;
  /// Set while a new token is being tried.
  std::optional<wire::watch_response> denial_;
  backoff_timer backoff_;
  attempt attempt_;
};

} // namespace

std::unique_ptr<resumable_watch> start_watch(connection& to, wire::watch_request request,
                                             watch_handlers handlers, call_options options,
                                             requested_progress progress) {
  return std::make_unique<watch_operation>(to, std::vector{std::move(request)}, std::move(handlers),
                                           std::move(options), progress);
}

std::unique_ptr<resumable_watch>
start_watches(connection& to, std::vector<wire::watch_request> requests, watch_handlers handlers) {
  return std::make_unique<watch_operation>(to, std::move(requests), std::move(handlers),
                                           call_options{}, requested_progress::verified_or_dropped);
}

} // namespace troupe::clients
