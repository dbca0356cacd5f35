#include "test/actors/client/api/conformance.hpp"

#include <array>
#include <atomic>
#include <filesystem>
#include <iostream>
#include <random>
#include <thread>

namespace troupe::conformance {
namespace {

using faults = suite;

TEST_F(faults, paused_member_fails_no_read_and_holds_no_watch) {
  for (std::size_t paused = 0; paused < member_count(); ++paused) {
    // Consecutive clients start at consecutive endpoints.
    std::vector<kv::subscription<kv::changes>> watches;
    std::vector<std::jthread> readers;
    for (std::size_t i = 0; i < 2 * member_count(); ++i) {
      const auto own = connect();
      watches.push_back(own.watch(key()));
      if (i < member_count())
        readers.emplace_back([own](const std::stop_token& stop) {
          for (; !stop.stop_requested(); std::this_thread::sleep_for(10ms))
            EXPECT_NO_THROW(own.get("any", {.timeout = 12s})); // pings would take 16 s
        });
    }
    auto options = default_options();
    options.endpoints.erase(options.endpoints.begin() + static_cast<std::ptrdiff_t>(paused));
    const auto writer = connect(options);
    control_server('p', paused);
    const auto begin = std::chrono::steady_clock::now();
    EXPECT_TRUE(eventually(
      [&] { return writer.async(kv::put{key()}, {.timeout = 500ms}).result().has_value(); }));
    for (auto& watch : watches)
      EXPECT_TRUE(watch.next(10s));
    std::cout << "all watches had an event "
              << std::chrono::duration<double>{std::chrono::steady_clock::now() - begin}
              << " after the pause\n";
    readers.clear();
    control_server('c', paused);
  }
}

/// One thread's part of the random test. Each callback holds a copy of `token`.
class random_user {
public:
  random_user(unsigned seed, lease_id shared_lease, std::shared_ptr<std::atomic<int>> token)
      : random_{seed}, shared_lease_{shared_lease}, token_{std::move(token)} {}

  void step() {
    const kv::campaign blocked{.name = "random/blocked", .ttl = 3s, .lease = lease()};
    switch (below(10)) {
    case 0:
      store_ = connect();
      return;
    case 1:
      return start(kv::put{"random/key", "value"});
    case 2:
      return start(kv::get{"random/key"});
    case 3:
      return start(kv::grant{3s});
    case 4:
      return start(kv::lock{.name = "random/open", .ttl = 3s, .max_wait = 100ms, .lease = lease()});
    case 5:
      return start(blocked);
    case 6:
      return start(kv::follow{"random/key"});
    case 7:
      return subscribe();
    default:
      std::this_thread::sleep_for(std::chrono::microseconds{below(20'000)});
      slots_.at(below(slots_.size())).reset();
    }
  }

  /// Returns the clients that may have to delete keys on the shared lease.
  std::vector<client> finish() {
    slots_ = {};
    return std::move(lease_users_);
  }

private:
  std::size_t below(std::size_t limit) {
    return random_() % limit;
  }

  lease_id lease() {
    if (below(2) == 0)
      return {};
    lease_users_.push_back(store_);
    return shared_lease_;
  }

  /// Keeps the call in a slot. Emptying that stops the call or destroys its future.
  template <class Request>
  void start(const Request& request) {
    std::stop_source source;
    auto call = store_.async(request, {source.get_token()});
    auto& slot = slots_.at(below(slots_.size()));
    if (below(2) == 0) {
      call.wait_for(std::chrono::milliseconds{below(3)});
      slot = std::make_shared<decltype(call)>(std::move(call));
      return;
    }
    ++*token_;
    call.then([token = token_](const auto& result) {
      EXPECT_FALSE((result && std::is_same_v<Request, kv::campaign>)) << "a blocked campaign leads";
      if constexpr (requires { result->alive(); })
        if (result)
          result->on_lost([token](const kv::error&) {});
      --*token;
    });
    slot = {nullptr, [source](void*) mutable { source.request_stop(); }};
  }

  void subscribe() {
    const auto is_destroyed = std::make_shared<std::atomic<bool>>();
    const auto check = [is_destroyed, token = token_](const auto&) { EXPECT_FALSE(*is_destroyed); };
    slots_.at(below(slots_.size())) = {
      nullptr, [is_destroyed, watch = std::optional{store_.subscribe(
                                kv::follow{"random/key"}, check, check)}](void*) mutable {
        watch.reset();
        *is_destroyed = true;
      }};
  }

  std::mt19937 random_;
  lease_id shared_lease_;
  std::shared_ptr<std::atomic<int>> token_;
  client store_ = connect();
  std::vector<client> lease_users_;
  std::array<std::shared_ptr<void>, 6> slots_;
};

void run_with_faults(unsigned seed, const client& store, lease_id shared_lease) {
  const auto open_callbacks = std::make_shared<std::atomic<int>>();
  std::array<std::vector<client>, 3> lease_users;
  std::vector<std::jthread> users;
  users.reserve(lease_users.size());
  for (unsigned i = 0; i < lease_users.size(); ++i)
    users.emplace_back([&, i](const std::stop_token& stop) {
      random_user user{(seed * 10) + i, shared_lease, open_callbacks};
      while (!stop.stop_requested())
        user.step();
      lease_users.at(i) = user.finish();
    });
  std::mt19937 random{seed};
  for (const char action : {'p', 'k'}) {
    std::this_thread::sleep_for(500ms);
    const auto member = random() % member_count();
    control_server(action, member);
    std::this_thread::sleep_for(std::chrono::milliseconds{random() % 2000});
    control_server('c', member);
  }
  users.clear();
  EXPECT_TRUE(eventually([&] { return open_callbacks.use_count() == 1; })) << "a callback leaks";
  EXPECT_EQ(*open_callbacks, 0) << "a callback ran twice or never";
  EXPECT_TRUE(eventually([&] {
    return store.call(kv::range{kv::prefix("random/blocked/")}).count == 1
           && store.call(kv::range{kv::prefix("random/open/")}).count == 0;
  }))
    << "a canceled contender has stayed in its queue";
}

TEST_F(faults, random_cancellation_and_destruction_leave_nothing_behind) {
  const auto descriptors = [] {
    return std::ranges::distance(std::filesystem::directory_iterator{"/proc/self/fd"});
  };
  // A leader that an earlier test has paused loses writes until it has learned of its successor.
  store.get(key());
  auto blocker = store.campaign("random/blocked", "", 600s);
  const auto shared_lease = store.grant(600s);
  const auto before = descriptors();
  for (unsigned seed = 1; seed <= (std::getenv("TROUPE_FULL_SWEEPS") != nullptr ? 30 : 2); ++seed) {
    SCOPED_TRACE(seed);
    run_with_faults(seed, store, shared_lease.id());
  }
  EXPECT_TRUE(
    eventually([&] { return descriptors() < before + static_cast<int>(member_count()); }));
  EXPECT_TRUE(blocker.alive() && shared_lease.alive());
}

} // namespace
} // namespace troupe::conformance
