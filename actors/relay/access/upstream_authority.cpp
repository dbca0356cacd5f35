#include "actors/relay/access/upstream_authority.hpp"

#include "actors/client/transport/call_of.hpp"
#include "actors/relay/access/access_core.hpp"
#include "actors/relay/access/check_call.hpp"
#include "actors/runtime/log/log.hpp"

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>

namespace troupe::relays {

namespace {

using watch::access_update;
using range_list = std::vector<mvcc::key_range>;

constexpr std::chrono::milliseconds access_tick{100};
constexpr std::chrono::seconds failure_log_interval{10};
constexpr std::chrono::seconds check_watch_retry_interval{1};
/// Leaves room for the other metadata within gRPC's default limit of 8 KiB.
constexpr std::size_t max_probe_token_bytes = 7 << 10;

/// Replaces a token that gRPC cannot send with one that no cluster accepts while auth is on.
std::string sendable(std::string token) {
  const auto printable = [](char x) { return x > ' ' && x <= '~'; };
  const bool fits = token.size() <= max_probe_token_bytes;
  const auto inner = [&](char x) { return x == ' ' || printable(x); };
  // HTTP/2 forbids white space at either end of a value.
  if (token.empty()
      || (fits && printable(token.front()) && printable(token.back())
          && std::ranges::all_of(token, inner)))
    return token;
  return "invalid";
}

/// A holder's listener. The lock ensures that no call runs once the holder is destroyed.
class guarded_listener {
public:
  explicit guarded_listener(watch::watch_authority::listener target) : target_(std::move(target)) {}

  void notify(access_update update) {
    const std::lock_guard lock{mutex_};
    if (target_)
      target_(std::move(update));
  }

  void detach() {
    const std::lock_guard lock{mutex_};
    target_ = nullptr;
  }

private:
  std::mutex mutex_;
  watch::watch_authority::listener target_;
};

/// Runs an `access_core` on the loop: makes its calls, logs subscribers in, and keeps its time.
class access_driver {
public:
  access_driver(clients::connection& upstream,
                std::vector<std::pair<std::string, std::string>> metadata, access_options options)
      : upstream_(upstream), metadata_(std::move(metadata)), options_(options),
        core_(std::move(options)) {
    metadata_.emplace_back("grpcgateway-accept", "*/*");
  }

  void open(holder_id id, const credentials_v1& credentials,
            std::shared_ptr<guarded_listener> listener) {
    listeners_[id] = std::move(listener);
    if (!credentials.token.empty() || credentials.user.empty())
      core_.open(id, sendable(credentials.token));
    else if (logins_.size() < options_.max_logins)
      log_in(id, credentials);
    else
      fail_login(id, errc::too_many_requests);
  }

  void request(holder_id id, range_list ranges) {
    if (const auto login = logins_.find(id); login != logins_.end()) {
      login->second.request = std::move(ranges);
      return;
    }
    access_output out;
    core_.request(id, ranges, now(), out);
    carry_out(out);
  }

  void release(holder_id id, const range_list& ranges) {
    core_.release(id, ranges);
  }

  void close(holder_id id) {
    core_.close(id);
    logins_.erase(id);
    listeners_.erase(id);
  }

  void recheck_all() {
    access_output out;
    core_.recheck_all(now(), out);
    carry_out(out);
  }

  bool is_current() const {
    return core_.is_current();
  }

private:
  struct pending_login {
    clients::operation_ptr call;
    /// Waits for the token.
    range_list request;
  };

  time_point now() const {
    return upstream_.loop().now();
  }

  clients::call_options options_for(std::string token) const {
    return {.deadline = now() + options_.check_timeout,
            .require_leader = true,
            .token = std::move(token),
            .metadata = metadata_};
  }

  void log_in(holder_id id, const credentials_v1& credentials) {
    etcdserverpb::AuthenticateRequest request;
    request.set_name(credentials.user);
    request.set_password(credentials.password);
    logins_[id].call =
      upstream_.call(request, options_for({}),
                     [this, id](const auto& status, const etcdserverpb::AuthenticateResponse& x) {
                       on_login(id, auth_error_of(status), x.token());
                     });
  }

  void on_login(holder_id id, errc error, const std::string& token) {
    auto login = logins_.extract(id);
    if (error != errc::none && error != errc::auth_not_enabled) {
      fail_login(id, error);
      return;
    }
    core_.open(id, sendable(token));
    if (!login.mapped().request.empty())
      request(id, std::move(login.mapped().request));
  }

  void fail_login(holder_id id, errc error) {
    listeners_.at(id)->notify({.kind = access_update::what::ended, .error = error});
  }

  void start_check(const access_check& check) {
    // An anonymous caller gets no ticket.
    if (check.token.empty() || (check.ticket.empty() && now() < unsupported_until_))
      return check_with_transaction(check);
    checks_[check.id] = check_watch_permission(
      upstream_, check, options_for({}),
      [this, check](const clients::call_status& status, const ticket_grant& issued) {
        const auto result = auth_error_of(status);
        if (result != errc::unhealthy || status.is_transient())
          return on_checked(check.id, result, status, issued);
        unsupported_until_ = now() + check_watch_retry_interval;
        check_with_transaction(check);
      });
  }

  void check_with_transaction(const access_check& check) {
    checks_[check.id] =
      check_read_permission(upstream_, check.ranges, options_for(check.token),
                            [this, id = check.id](errc result, const auto& status) {
                              on_checked(id, result, status, {});
                            });
  }

  void on_checked(check_id id, errc result, const clients::call_status& status,
                  const ticket_grant& issued) {
    const auto finished = checks_.extract(id);
    if (result == errc::unhealthy || result == errc::too_many_requests)
      report_failure(status);
    access_output out;
    core_.on_checked(id, result, now(), out, issued);
    carry_out(out);
  }

  void report_failure(const clients::call_status& status) {
    ++options_.counters->failed_checks;
    if (now() < next_log_)
      return;
    next_log_ = now() + failure_log_interval;
    log::warn(
      "failed to check watch permissions upstream; retrying",
      {{"error", status.connection_problem.empty() ? status.message : status.connection_problem},
       {"watches-end-after", options_.max_unchecked}});
  }

  void on_tick() {
    const auto fired = std::move(timer_);
    access_output out;
    core_.on_tick(now(), out);
    carry_out(out);
  }

  void carry_out(access_output& out) {
    options_.counters->checks += out.checks.size();
    for (const auto& check : out.checks)
      start_check(check);
    for (auto& [id, update] : out.updates)
      listeners_.at(id)->notify(std::move(update));
    options_.counters->tokens = core_.token_count();
    if (!timer_ && core_.token_count() > 0)
      timer_ = upstream_.loop().start_timer(now() + access_tick, [this] { on_tick(); });
  }

  clients::connection& upstream_;
  std::vector<std::pair<std::string, std::string>> metadata_;
  access_options options_;
  access_core core_;
  std::map<holder_id, std::shared_ptr<guarded_listener>> listeners_;
  std::map<holder_id, pending_login> logins_;
  std::map<check_id, clients::operation_ptr> checks_;
  clients::operation_ptr timer_;
  time_point next_log_ = time_point::min();
  /// `Relay.CheckWatch` is tried only with a ticket until then.
  time_point unsupported_until_ = time_point::min();
};

/// Posts work to a driver from any thread, and drops it once the driver is gone.
struct driver_address {
  std::shared_ptr<clients::event_loop> loop;
  std::weak_ptr<access_driver> driver;

  template <class Work>
  void post(Work work) const {
    loop->post([weak = driver, work = std::move(work)]() mutable {
      if (const auto alive = weak.lock())
        work(*alive);
    });
  }
};

class posting_holder final : public watch::access_holder {
public:
  posting_holder(driver_address address, holder_id id, std::shared_ptr<guarded_listener> listener)
      : address_(std::move(address)), id_(id), listener_(std::move(listener)) {}

  ~posting_holder() override {
    listener_->detach();
    address_.post([id = id_](access_driver& driver) { driver.close(id); });
  }

  void request(range_list ranges) override {
    address_.post([id = id_, ranges = std::move(ranges)](access_driver& driver) mutable {
      driver.request(id, std::move(ranges));
    });
  }

  void release(range_list ranges) override {
    address_.post([id = id_, ranges = std::move(ranges)](access_driver& driver) {
      driver.release(id, ranges);
    });
  }

private:
  driver_address address_;
  holder_id id_;
  std::shared_ptr<guarded_listener> listener_;
};

class posting_authority final : public watch::watch_authority {
public:
  explicit posting_authority(driver_address address) : address_(std::move(address)) {}

  std::unique_ptr<watch::access_holder> open(credentials_v1 credentials,
                                             listener on_update) override {
    const holder_id id{++last_id_};
    auto guarded = std::make_shared<guarded_listener>(std::move(on_update));
    address_.post([id, guarded, credentials = std::move(credentials)](access_driver& driver) {
      driver.open(id, credentials, guarded);
    });
    return std::make_unique<posting_holder>(address_, id, std::move(guarded));
  }

private:
  driver_address address_;
  std::atomic<std::uint64_t> last_id_ = 0;
};

} // namespace

struct upstream_authority::impl {
  std::shared_ptr<access_driver> driver;
  std::shared_ptr<posting_authority> handle;
};

upstream_authority::upstream_authority(std::shared_ptr<clients::event_loop> loop,
                                       clients::connection& upstream,
                                       std::vector<std::pair<std::string, std::string>> metadata,
                                       access_options options)
    : impl_(std::make_unique<impl>()) {
  impl_->driver =
    std::make_shared<access_driver>(upstream, std::move(metadata), std::move(options));
  impl_->handle =
    std::make_shared<posting_authority>(driver_address{std::move(loop), impl_->driver});
}

upstream_authority::~upstream_authority() = default;

std::shared_ptr<watch::watch_authority> upstream_authority::handle() const {
  return impl_->handle;
}

void upstream_authority::recheck_all() {
  impl_->driver->recheck_all();
}

bool upstream_authority::is_current() const {
  return impl_->driver->is_current();
}

} // namespace troupe::relays
