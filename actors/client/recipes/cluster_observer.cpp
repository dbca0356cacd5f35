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
  using predicate = bool (*)(const pb::StatusResponse&);
  /// Receives the first endpoint that matches. Without one the status is `failed_precondition`, or
  /// an endpoint's failure if none has responded.
  using handler =
    std::function<void(const call_status&, std::size_t endpoint, const pb::StatusResponse&)>;

  endpoint_search(connection& to, time_point deadline, predicate matches, handler done)
      : pending_{to.endpoint_count()}, done_{std::move(done)} {
    for (std::size_t i = 0; i < to.endpoint_count(); ++i)
      calls_.push_back(
        to.call(pb::StatusRequest{}, {.deadline = deadline, .endpoint = i},
                [this, i, matches](const call_status& status, const pb::StatusResponse& response) {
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

  void finish(const call_status& status, std::size_t endpoint, const pb::StatusResponse& response) {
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
  using handler = std::function<void(const call_status&, const cluster_view&)>;

  cluster_read(connection& to, time_point deadline, handler done)
      : to_{to}, deadline_{deadline}, done_{std::move(done)} {
    step_ = to.call(pb::StatusRequest{}, {.deadline = deadline},
                    [this](const call_status& status, const pb::StatusResponse& response) {
                      if (!status.ok())
                        std::exchange(done_, {})(status, {});
                      else if (response.leader() == 0 && to_.endpoint_count() > 1)
                        ask_other_endpoints(response);
                      else
                        read_members(response);
                    });
  }

private:
  void ask_other_endpoints(const pb::StatusResponse& leaderless) {
    const auto now = to_.loop().now();
    const auto timeout =
      std::min<std::chrono::nanoseconds>(other_endpoints_timeout, (deadline_ - now) / 2);
    step_ = std::make_unique<endpoint_search>(
      to_, now + timeout, [](const pb::StatusResponse& one) { return one.leader() != 0; },
      [this, leaderless](const call_status& status, std::size_t, const pb::StatusResponse& found) {
        read_members(status.ok() ? found : leaderless);
      });
  }

  void read_members(const pb::StatusResponse& member) {
    pb::MemberListRequest request;
    request.set_linearizable(member.leader() != 0);
    step_ =
      to_.call(request, {.deadline = deadline_},
               [this, view = cluster_view{.leader = member.leader(), .term = member.raftterm()}](
                 const call_status& status, const pb::MemberListResponse& response) mutable {
                 view.members.assign(response.members().begin(), response.members().end());
                 std::ranges::sort(view.members, {}, &pb::Member::id);
                 std::exchange(done_, {})(status, status.ok() ? view : cluster_view{});
               });
  }

  connection& to_;
  time_point deadline_;
  handler done_;
  operation_ptr step_;
};

bool same_view(const cluster_view& a, const cluster_view& b) {
  const auto bytes = [](const pb::Member& member) { return member.SerializeAsString(); };
  return a.leader == b.leader && a.term == b.term
         && std::ranges::equal(a.members, b.members, {}, bytes, bytes);
}

class cluster_poller final : public operation {
public:
  using handler = std::function<void(const cluster_view&)>;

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
                         [this](const call_status& status, const cluster_view& view) {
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

  void report(cluster_view view) {
    // A member without a leader may have an old term and an old list of members.
    if (last_ && view.leader == 0) {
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
  std::optional<cluster_view> last_;
  /// A read, or the timer for the next one.
  operation_ptr step_;
};

class leader_transfer final : public operation {
public:
  leader_transfer(connection& to, std::uint64_t target, time_point deadline,
                  std::function<void(const call_status&)> done)
      : done_{std::move(done)} {
    const auto is_leader = [](const pb::StatusResponse& one) {
      return one.leader() != 0 && one.leader() == one.header().member_id();
    };
    step_ = std::make_unique<endpoint_search>(
      to, deadline, is_leader,
      [this, &to, target, deadline](const call_status& found, std::size_t endpoint, const auto&) {
        if (!found.ok()) {
          std::exchange(done_, {})(found);
          return;
        }
        pb::MoveLeaderRequest request;
        request.set_targetid(target);
        step_ = to.call(
          request, {.deadline = deadline, .endpoint = endpoint},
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
