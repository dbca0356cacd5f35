#include "apps/troupe-bench/fleet/fleet_client.hpp"
#include "apps/troupe-bench/fleet/fleet_writer.hpp"
#include "apps/troupe-bench/load/sources.hpp"
#include "apps/troupe-bench/scenarios/scenarios.hpp"
#include "apps/troupe-bench/transport/single_call.hpp"

#include <iostream>
#include <numeric>

namespace troupe::bench {

namespace {

constexpr std::chrono::milliseconds fleet_poll_period{5};
/// The unmeasured first connects are no burst.
constexpr std::uint64_t max_joining_clients = 64;

/// Writes --history in transactions. Among them it changes each quiet range once, in random order
/// and at even distances, and at the end each busy range.
class history_source : public call_source {
public:
  history_source(const settings& chosen, const fleet_keys& keys)
      : keys_{keys}, unwatched_{chosen.prefix + "history/", 16, chosen.seed},
        value_size_{chosen.value_size},
        values_{static_cast<std::uint64_t>(chosen.history_megabytes * 1e6) / value_size_},
        order_(keys.quiet_ranges()) {
    const auto values_per_call = std::clamp<std::uint64_t>(100'000 / value_size_, 1, 100);
    calls_per_range_ = values_ / values_per_call / order_.size() + 1;
    std::iota(order_.begin(), order_.end(), fleet_keys::busy_ranges);
    std::ranges::shuffle(order_, std::mt19937_64{chosen.seed});
  }

  std::uint64_t calls() const {
    return calls_per_range_ * order_.size() + fleet_keys::busy_ranges;
  }

  std::uint64_t raft_term() const {
    return raft_term_;
  }

  rpc_method method() const override {
    return rpc_method::kv_txn;
  }

  void request(std::uint64_t call, std::string& to) override {
    constexpr std::uint64_t unwatched_keys = 10'000;
    std::vector<std::pair<std::string, std::string>> puts;
    const auto change = [&](std::uint64_t range) {
      puts.emplace_back(keys_.keys_of(range).front(), keys_.value(call));
    };
    if (const auto parts = calls() - fleet_keys::busy_ranges; call < parts) {
      for (auto i = values_ * call / parts; i < values_ * (call + 1) / parts; ++i)
        puts.emplace_back(unwatched_.key(i % unwatched_keys), unwatched_.value(i, value_size_));
      if (call % calls_per_range_ == 0)
        change(order_[call / calls_per_range_]);
    } else {
      change(call - parts);
    }
    encode_puts(puts, to);
  }

  std::string judge(std::uint64_t, std::string_view response, instant, instant) override {
    raft_term_ = std::max(raft_term_, decode_raft_term(response));
    return {};
  }

private:
  const fleet_keys& keys_;
  key_space unwatched_;
  std::uint64_t value_size_, values_, calls_per_range_, raft_term_ = 0;
  std::vector<std::uint64_t> order_;
};

/// Polls the clients and the writer, and runs the phases of the benchmark.
class fleet_run : private job {
public:
  explicit fleet_run(const settings& chosen)
      : chosen_{chosen}, timeout_{seconds_of(chosen.timeout_seconds)}, loop_{chosen},
        fleet_{.channels = {loop_, chosen, resolve(chosen.endpoints, timeout_), {}},
               .keys = fleet_keys{chosen}} {
    loop_.add(*this);
  }

  void set_up() {
    auto& over = loop_.connect(chosen_.writer_endpoints.front(), large_window);
    loop_.log_in(over);
    require_empty_prefix(loop_, over, chosen_.prefix);
    fleet_.first_revision = count_keys(loop_, over, chosen_.prefix).revision + 1;
    fleet_.channels.first_token = over.user().token();
    while (clients_.size() < chosen_.clients) {
      for (auto left = std::min(max_joining_clients, chosen_.clients - clients_.size()); left > 0;
           --left)
        clients_.emplace_back(fleet_, clients_.size());
      require(&fleet_client::watching, "the creation of the watches");
    }
    history_source history{chosen_, fleet_.keys};
    prepare(loop_, {history, {&over}, {.total = history.calls(), .streams = 16}},
            "the writes of the history");
    require(&fleet_client::has_events, "the events of the history");
    grant_leases(over);
    writer_.emplace(channel_group{loop_, chosen_, resolve(chosen_.writer_endpoints, timeout_),
                                  over.user().token()},
                    fleet_.keys);
    loop_.close(over);
    require(&fleet_client::lease_checked, "the first keep-alives");
    first_term_ = std::max(history.raft_term(), writer_->raft_term());
  }

  outcome measure() {
    handshake(chosen_, "begin");
    const auto start = wait_for_failure();
    const usage_watch usage{chosen_.server_pid};
    const auto deadline = start + timeout_;
    outcome result;
    const auto note_time = [&](const char* name) {
      result.figures.add("fleet", name, unit::seconds, in_seconds(clock::now() - start));
    };
    // Earlier markers would make the quiet ranges busy before their watches resume. Without a
    // successful write first, they could go to a dead leader and wait for the server's timeout.
    if (wait_for(all(&fleet_client::watching), deadline)) {
      note_time("all resumed after");
      wait_for([&] { return writer_->has_written_since(start); }, deadline);
      writer_->write_markers();
      if (wait_for(all(&fleet_client::current), deadline))
        note_time("all current after");
    }
    wait_for(all(&fleet_client::renewing), deadline);
    add_faults(result, "fleet", "clients not resumed", count_not(&fleet_client::watching));
    add_faults(result, "fleet", "clients not current", count_not(&fleet_client::current));
    add_counts(result);
    usage.add_to(result.figures);
    result.figures.add("load generator", "longest pause", unit::seconds,
                       in_seconds(longest_pause_));
    handshake(chosen_, "end");

    std::ranges::for_each(clients_, &fleet_client::check_lease);
    wait_for(all(&fleet_client::lease_checked), clock::now() + timeout_);
    add_checks(result);
    return result;
  }

private:
  using client_test = bool (fleet_client::*)() const;

  instant step(instant now) override {
    if (now >= polled_at_ + fleet_poll_period) {
      longest_pause_ = std::max(longest_pause_, now - std::exchange(polled_at_, now));
      if (writer_)
        writer_->poll(now);
      for (auto& each : clients_)
        each.poll(now);
    }
    return polled_at_ + fleet_poll_period;
  }

  std::uint64_t count_not(client_test test) const {
    return clients_.size() - std::ranges::count_if(clients_, test);
  }

  event_loop::condition all(client_test test) const {
    return [this, test] { return std::ranges::all_of(clients_, test); };
  }

  /// Evaluates `done` once per poll, because it may visit every client.
  bool wait_for(const event_loop::condition& done, instant deadline) {
    auto seen = polled_at_;
    return loop_.run_until([&] { return std::exchange(seen, polled_at_) != polled_at_ && done(); },
                           deadline);
  }

  std::string setup_problem() const {
    if (fleet_.halts.failed > 0)
      return fleet_.halts.errors.begin()->first;
    if (fleet_.expired_leases + fleet_.abandoned_leases > 0)
      return "a lease was lost; raise --ttl";
    return fleet_.channels.last_failure;
  }

  /// Waits until all clients pass `test`. @throws run_failed
  void require(client_test test, const std::string& what) {
    if (!wait_for([&] { return !setup_problem().empty() || all(test)(); },
                  std::max(clock::now(), last_lease_start_) + timeout_))
      throw run_failed("timed out waiting for " + what);
    if (const auto problem = setup_problem(); !problem.empty())
      throw run_failed("the setup failed while waiting for " + what + ": " + problem);
  }

  /// Spreads the keep-alives over their period, as in a fleet that has run for a while.
  void grant_leases(connection& over) {
    std::vector<granted_lease> leases;
    grant_source grants{chosen_.ttl_seconds, &leases};
    prepare(loop_, {grants, {&over}, {.total = chosen_.clients, .streams = 200}},
            "the lease grants");
    auto period = seconds_of(static_cast<double>(chosen_.ttl_seconds) / 3);
    if (period > timeout_)
      period = {}; // no renewal falls into the measured phase
    last_lease_start_ = clock::now();
    for (std::size_t i = 0; i < leases.size(); ++i) {
      last_lease_start_ += period / std::ssize(leases);
      clients_[i].hold_lease(leases[i].id, last_lease_start_);
    }
  }

  /// Returns when the first client lost its connection.
  instant wait_for_failure() {
    polled_at_ = clock::now();
    longest_pause_ = {};
    if (chosen_.disconnect)
      std::ranges::for_each(clients_, &fleet_client::disconnect);
    else if (!chosen_.handshake)
      std::cerr << "The fleet is ready. Kill or restart a server now.\n";
    const auto failed = [&] { return fleet_.channels.lost_connections > 0; };
    if (!failed() && !wait_for(failed, clock::now() + timeout_))
      throw run_failed(
        "no client lost its connection within --timeout; kill a server or use --disconnect");
    return polled_at_;
  }

  void add_counts(outcome& to) const {
    const auto add = [&](const char* name, std::uint64_t count) {
      to.figures.add("fleet", name, unit::count, static_cast<double>(count));
    };
    add("lost connections", fleet_.channels.lost_connections);
    add("failed connects", fleet_.channels.failed_connects);
    add("logins", fleet_.channels.logins);
    add("new terms", std::max(writer_->raft_term(), first_term_) - first_term_);
  }

  void add_checks(outcome& to) const {
    const auto& events = fleet_.events;
    to.figures.add("events", "received", unit::count, static_cast<double>(events.received));
    add_faults(to, "events", "lost", events.lost);
    add_faults(to, "events", "duplicate", events.duplicate);
    add_faults(to, "events", "out of order", events.out_of_order);
    add_faults(to, "events", "unexpected", events.unexpected);
    add_faults(to, "leases", "expired", fleet_.expired_leases);
    add_faults(to, "leases", "abandoned", fleet_.abandoned_leases);
    add_faults(to, "leases", "unconfirmed", count_not(&fleet_client::lease_checked));
    for (const auto& [reason, count] : fleet_.halts.errors)
      add_faults(to, "watch errors", reason, count);
    if (!to.good && !writer_->last_error().empty())
      add_faults(to, "writer errors", writer_->last_error(), 1);
  }

  const settings& chosen_;
  nanoseconds timeout_;
  event_loop loop_;
  fleet_state fleet_;
  std::deque<fleet_client> clients_;
  std::optional<fleet_writer> writer_;
  std::uint64_t first_term_ = 0;
  instant polled_at_, last_lease_start_;
  nanoseconds longest_pause_{0}; // between two polls: the most that a keep-alive was sent late
};

} // namespace

outcome run_fleet(const settings& chosen) {
  fleet_run fleet{chosen};
  fleet.set_up();
  return fleet.measure();
}

} // namespace troupe::bench
