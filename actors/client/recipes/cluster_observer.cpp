#include "actors/client/recipes/cluster_observer.hpp"

#include "actors/client/recipes/retry.hpp"

namespace troupe::clients {

namespace {

/// Limit for one poll of an observer.
constexpr std::chrono::seconds poll_timeout{5};

/// How long a read waits for the other endpoints when its own knows no leader.
constexpr std::chrono::seconds other_endpoints_timeout{1};

/// Asks all endpoints for their status at once, so that a silent one does not delay the others.
class endpoint_search final : public operation {
public:
  using predicate = bool (*)(const wire::status_response&);
  /// Receives the first endpoint that matches. Without one the status is `failed_precondition`, or
  /// an endpoint's failure if none has responded.
  using handler =
    std::function<void(const call_status&, std::size_t endpoint, const wire::status_response&)>;

  endpoint_search(connection& to, time_point deadline, predicate matches, handler done)
      : pending_{to.endpoint_count()}, done_{std::move(done)} {
    for (std::size_t i = 0; i < to.endpoint_count(); ++i)
      calls_.push_back(to.call(
        wire::status_request{}, {.deadline = deadline, .endpoint = i},
        [this, i, matches](const call_status& status, const wire::status_response& response) {
          responded_ = responded_ || status.ok();
          if (status.ok() && matches(response))
            finish(status, i, response);
          else if (--pending_ == 0)
            finish(responded_ ? not_leader() : status, i, {});
        }));
  }

private:
  static call_status not_leader() {
    return {.code = grpc_code::failed_precondition,
            .message = "etcdserver: not leader",
            .not_executed = true};
  }

  void finish(const call_status& status, std::size_t endpoint,
              const wire::status_response& response) {
    calls_.clear();
    std::exchange(done_, {})(status, endpoint, response);
  }

  std::size_t pending_;
  handler done_;
  bool responded_ = false;
  std::vector<operation_ptr> calls_;
};

class cluster_read final : public operation {
public:
  using handler = std::function<void(const call_status&, const kv::cluster_status&)>;

  cluster_read(connection& to, time_point deadline, handler done)
      : to_{to}, deadline_{deadline}, done_{std::move(done)} {
    step_ = to.call(wire::status_request{}, {.deadline = deadline},
                    [this](const call_status& status, const wire::status_response& response) {
                      if (!status.ok())
                        std::exchange(done_, {})(status, {});
                      else if (response.leader == 0 && to_.endpoint_count() > 1)
                        ask_other_endpoints(response);
                      else
                        read_members(response);
                    });
  }

private:
  void ask_other_endpoints(const wire::status_response& leaderless) {
    const auto now = to_.loop().now();
    const auto timeout =
      std::min<std::chrono::nanoseconds>(other_endpoints_timeout, (deadline_ - now) / 2);
    step_ = std::make_unique<endpoint_search>(
      to_, now + timeout, [](const wire::status_response& one) { return one.leader != 0; },
      [this, leaderless](const call_status& status, std::size_t,
                         const wire::status_response& found) {
        read_members(status.ok() ? found : leaderless);
      });
  }

  void read_members(const wire::status_response& member) {
    using response = std::tuple<wire::response_header, std::vector<kv::member>>;
    step_ = to_.call_as<response>(
      rpc_method::cluster_member_list, wire::message(member.leader != 0), {.deadline = deadline_},
      [this, view = kv::cluster_status{.leader = {member.leader}, .term = member.term}](
        const call_status& status, response&& list) mutable {
        view.members = std::get<1>(std::move(list));
        std::ranges::sort(view.members, {}, &kv::member::id);
        std::exchange(done_, {})(status, status.ok() ? view : kv::cluster_status{});
      });
  }

  connection& to_;
  time_point deadline_;
  handler done_;
  operation_ptr step_;
};

bool same_view(const kv::cluster_status& a, const kv::cluster_status& b) {
  return a.leader == b.leader && a.term == b.term && a.members == b.members;
}

class cluster_poller final : public operation {
public:
  using handler = std::function<void(const kv::cluster_status&)>;

  cluster_poller(connection& to, std::chrono::nanoseconds interval, handler on_change,
                 std::function<void(const call_status&)> on_end)
      : to_{to}, interval_{interval},
        on_change_{std::make_shared<const handler>(std::move(on_change))},
        on_end_{std::move(on_end)} {
    poll();
  }

private:
  void poll() {
    step_ = read_cluster(to_, to_.loop().now() + poll_timeout,
                         [this](const call_status& status, const kv::cluster_status& view) {
                           if (!status.ok() && !is_retryable(status)) {
                             std::exchange(on_end_, {})(status);
                             return;
                           }
                           step_ = to_.loop().start_timer(to_.loop().now() + interval_,
                                                          [this] { poll(); });
                           if (status.ok())
                             report(view);
                         });
  }

  void report(kv::cluster_status view) {
    // A member without a leader may have an old term and an old list of members.
    if (last_ && view.leader == member_id{}) {
      view.members = last_->members;
      view.term = std::max(view.term, last_->term);
    }
    if (last_ && (view.term < last_->term || same_view(view, *last_)))
      return;
    last_ = view;
    const auto on_change = on_change_;
    (*on_change)(view);
  }

  connection& to_;
  std::chrono::nanoseconds interval_;
  /// Shared, so that the handler outlives an observer that it destroys.
  std::shared_ptr<const handler> on_change_;
  std::function<void(const call_status&)> on_end_;
  std::optional<kv::cluster_status> last_;
  /// A read, or the timer for the next one.
  operation_ptr step_;
};

class leader_transfer final : public operation {
public:
  leader_transfer(connection& to, std::uint64_t target, time_point deadline,
                  std::function<void(const call_status&)> done)
      : done_{std::move(done)} {
    const auto is_leader = [](const wire::status_response& one) {
      return one.leader != 0 && one.leader == one.header.member;
    };
    step_ = std::make_unique<endpoint_search>(
      to, deadline, is_leader,
      [this, &to, target, deadline](const call_status& found, std::size_t endpoint, const auto&) {
        if (!found.ok()) {
          std::exchange(done_, {})(found);
          return;
        }
        step_ = to.call_as<std::tuple<>>(
          rpc_method::maintenance_move_leader, wire::message(target),
          {.deadline = deadline, .endpoint = endpoint},
          [this](const call_status& status, const auto&) { std::exchange(done_, {})(status); });
      });
  }

private:
  std::function<void(const call_status&)> done_;
  operation_ptr step_;
};

} // namespace

operation_ptr read_cluster(connection& to, time_point deadline, cluster_read::handler done) {
  return std::make_unique<cluster_read>(to, deadline, std::move(done));
}

operation_ptr observe_cluster(connection& to, std::chrono::nanoseconds interval,
                              cluster_poller::handler on_change,
                              std::function<void(const call_status&)> on_end) {
  return std::make_unique<cluster_poller>(to, interval, std::move(on_change), std::move(on_end));
}

operation_ptr move_leader(connection& to, std::uint64_t target, time_point deadline,
                          std::function<void(const call_status&)> done) {
  return std::make_unique<leader_transfer>(to, target, deadline, std::move(done));
}

} // namespace troupe::clients
