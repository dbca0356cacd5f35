#pragma once

#include "actors/client/recipes/limited_wait.hpp"
#include "actors/client/recipes/resumable_watch.hpp"
#include "actors/client/recipes/retry.hpp"

namespace troupe::clients {

using status_handler = std::function<void(const call_status&)>;

/// Returns the request for the oldest or newest key under `<name>/`.
inline wire::range_request by_creation(const std::string& name, wire::order order) {
  return {{.keys = kv::prefix(name + "/"), .limit = 1}, order};
}

/// Returns what the range at `index` has read. It is empty if there is no such range.
inline const wire::range_response& range_at(const wire::txn_response& response,
                                            std::ptrdiff_t index) {
  static const auto& none = *new wire::range_response; // a client may outlive static objects
  return index < 0 || index >= std::ssize(response.responses) ? none
                                                              : response.responses[index].range;
}

/// Returns the first pair that the range at `index` has read, or null.
inline const kv::entry* pair_at(const wire::txn_response& response, std::ptrdiff_t index) {
  const auto& pairs = range_at(response, index).entries;
  return pairs.empty() ? nullptr : pairs.data();
}

inline wire::watch_request deletions_of(kv::key_range keys) {
  return {.keys = std::move(keys), .filters = {wire::watch_request::no_puts}};
}

inline wire::watch_request puts_of(kv::key_range keys) {
  return {.keys = std::move(keys), .filters = {wire::watch_request::no_deletions}};
}

/// Base of the operations that read some keys, and then watch them until they must read again.
class read_then_watch : public limited_wait {
public:
  void limit(time_point deadline, std::chrono::milliseconds timeout) override {
    limit_ = to_.loop().start_timer(deadline, [this, timeout] {
      overdue_ = true;
      if (!watches_.empty())
        read();
      limit_ = to_.loop().start_timer(to_.loop().now() + timeout, [this] {
        call_.reset();
        backoff_.cancel();
        finish({.code = grpc_code::deadline_exceeded,
                .message = "max_wait has passed, and the last attempt timed out"});
      });
    });
  }

protected:
  explicit read_then_watch(connection& to) : to_{to}, backoff_{to.loop()} {}

  /// Starts the read. Runs again after the server has canceled a watch.
  virtual void read() = 0;

  /// Calls the last callback.
  virtual void report_end(const call_status& status) = 0;

  /// Replaces the watches with a call, whose failure ends the operation.
  template <class Request, class Handler>
  void call(Request request, Handler on_response) {
    stop();
    call_ = call_with_retries(to_, std::move(request),
                              [this, on_response](const call_status& status, const auto& response) {
                                if (status.ok())
                                  on_response(response);
                                else
                                  finish(status);
                              });
  }

  /// Passes the events after `revision` to `on_event`, until the next `call` or `finish`.
  void watch(wire::watch_request request, std::int64_t revision,
             std::function<void(const kv::event&, const wire::response_header&)> on_event) {
    // Older versions of etcd lose a deletion at the compacted revision, and do not cancel a watch
    // that starts exactly there. They do cancel one that starts a revision earlier.
    request.start_revision = revision;
    auto on_response = [this, revision, on_event = std::move(on_event),
                        round = std::weak_ptr{round_}](const wire::watch_response& response) {
      backoff_.reset_delay();
      for (const auto& event : response.events)
        if (event.current.mod_revision > revision && !round.expired())
          on_event(event, response.header);
    };
    // After a compaction or a restore the read finds a newer revision. After a denial it fails too.
    auto on_end = [this](const call_status& status, const wire::watch_response&) {
      if (!status.ok() && !is_relay_reset(status)) {
        finish(status);
        return;
      }
      stop();
      backoff_.start([this] { read(); });
    };
    watches_.push_back(start_watch(to_, std::move(request), {std::move(on_response), on_end}));
  }

  /// Reads again at the first event after `revision`.
  void read_after(wire::watch_request request, std::int64_t revision) {
    watch(std::move(request), revision, [this](const auto&, const auto&) { read(); });
  }

  /// To be called before watching. If it returns true, this object may have been destroyed.
  bool finish_if_overdue(const char* obstacle) {
    if (!overdue_)
      return false;
    finish({.code = still_blocked, .message = obstacle});
    return true;
  }

  void finish(const call_status& status) {
    limit_.reset();
    stop();
    report_end(status);
  }

private:
  void stop() {
    watches_.clear();
    round_ = std::make_shared<bool>();
  }

  connection& to_;
  backoff_timer backoff_;
  operation_ptr call_;
  operation_ptr limit_;
  bool overdue_ = false;
  std::vector<operation_ptr> watches_;
  /// Lives as long as the current watches. An event handler may end those, or destroy this object.
  std::shared_ptr<bool> round_;
};

} // namespace troupe::clients
