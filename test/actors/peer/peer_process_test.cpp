/// Members in processes and networks of their own.

#include "test/actors/peer/member_stand_in.hpp"
#include "test/actors/peer/raw_client.hpp"

#include <csignal>
#include <cstdlib>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <iostream>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

namespace troupe::peer {
namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;

/// Short enough to wait for, and longer than a loaded machine stalls a process.
constexpr auto silence_timeout = 3s;

/// A member in a process that ends with the test.
class child_member {
public:
  struct wish {
    std::uint64_t id = 2;
    std::string host = "127.0.0.1";
    std::uint16_t port = 0;
    std::uint64_t boot = 1;
    /// As "id=url".
    std::vector<std::string> others;
    /// The command it is run by.
    std::vector<std::string> by;
  };

  explicit child_member(const wish& wish) : host_(wish.host) {
    int in[2];
    int out[2];
    if (pipe2(in, O_CLOEXEC) != 0 || pipe2(out, O_CLOEXEC) != 0)
      throw std::runtime_error{"no pipes"};
    auto words = wish.by;
    words.insert(words.end(), {PEER_CHILD, std::to_string(wish.id), wish.host,
                               std::to_string(wish.port), std::to_string(wish.boot)});
    words.insert(words.end(), wish.others.begin(), wish.others.end());
    start(words, in[0], out[1]);
    close(in[0]);
    close(out[1]);
    input_ = unique_socket{in[1]};
    output_ = unique_socket{out[0]};
    port_ = static_cast<std::uint16_t>(std::atoi(next_line().c_str()));
    if (port_ == 0)
      throw std::runtime_error{"the child does not listen"};
  }

  /// What it writes next; empty if there is nothing for a minute.
  std::string next_line() const {
    std::string result;
    pollfd watched{output_.get(), POLLIN, 0};
    char next = 0;
    while (poll(&watched, 1, 60'000) > 0 && read(output_.get(), &next, 1) == 1 && next != '\n')
      result += next;
    return result;
  }

  ~child_member() {
    signal(SIGKILL);
    waitpid(pid_, nullptr, 0);
  }

  void signal(int number) const {
    kill(pid_, number);
  }

  std::uint16_t port() const {
    return port_;
  }

  std::string url() const {
    return "http://" + to_string(host_and_port{host_, port_});
  }

private:
  void start(const std::vector<std::string>& words, int in, int out) {
    std::vector<char*> arguments;
    for (const auto& word : words)
      arguments.push_back(const_cast<char*>(word.c_str()));
    arguments.push_back(nullptr);
    posix_spawn_file_actions_t files;
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_adddup2(&files, in, STDIN_FILENO);
    posix_spawn_file_actions_adddup2(&files, out, STDOUT_FILENO);
    auto error = posix_spawnp(&pid_, arguments[0], &files, nullptr, arguments.data(), environ);
    posix_spawn_file_actions_destroy(&files);
    if (error != 0)
      throw std::runtime_error{"the child cannot be started"};
  }

  std::string host_;
  std::uint16_t port_ = 0;
  pid_t pid_ = 0;
  unique_socket input_;
  unique_socket output_;
};

append append_of(std::size_t bytes) {
  append result{.term = {1}, .leader = {1}};
  result.entries.push_back({.id = {{1}, {1}}, .payload = blob{std::string(bytes, 'x')}});
  return result;
}

/// The child has so many bytes of entries.
auto answered(std::size_t bytes) {
  return [=](const heard& x) { return !x.votes.empty() && x.votes.back().term.value >= bytes; };
}

void know(member_stand_in& one, const child_member& two) {
  one.configure({{{2}, {two.url()}}});
}

TEST(peer_process, a_stopped_peer_costs_bounded_memory_and_is_back_soon_after_it_goes_on) {
  constexpr std::size_t backlog = 4U << 20;
  member_stand_in one{1, [](peer_config& config) {
                        config.max_unconfirmed_bytes = backlog;
                        config.timing.silence = silence_timeout;
                      }};
  child_member two{{.others = {"1=" + one.url()}}};
  know(one, two);
  ASSERT_TRUE(one.await_link({2}));
  one.say({2}, append_of(1000));
  ASSERT_TRUE(one.await(answered(1000)));
  [[maybe_unused]] auto memory = peak_memory_bytes();
  two.signal(SIGSTOP);
  // 150 MB. The kernels take some of it.
  for (int i = 0; i < 600; ++i) {
    one.say({2}, append_of(250'000));
    std::this_thread::sleep_for(2ms);
  }
  EXPECT_GT(one.counters()->of({2})->sent_failures.value(), 550u);
#ifndef __SANITIZE_ADDRESS__ // which keeps what was freed
  EXPECT_LT(peak_memory_bytes() - memory, 48U << 20);
#endif
  EXPECT_TRUE(one.await([](const heard& x) { return x.lost.contains({2}); }));
  two.signal(SIGCONT);
  EXPECT_TRUE(one.await([](const heard& x) { return x.found.at({2}) > x.lost.at({2}); }));
  one.say({2}, append_of(10));
  EXPECT_TRUE(one.await([](const heard& x) { return x.votes.back().term.value % 1000 == 10; }));
}

TEST(peer_process, a_killed_peer_is_reached_again_after_its_restart_but_not_with_older_data) {
  member_stand_in one{1};
  auto start = [&](std::uint16_t port, std::uint64_t boot) {
    return std::make_unique<child_member>(
      child_member::wish{.port = port, .boot = boot, .others = {"1=" + one.url()}});
  };
  auto two = start(0, 5);
  know(one, *two);
  ASSERT_TRUE(one.await_link({2}));
  auto port = two->port();
  two.reset();
  EXPECT_TRUE(one.await([](const heard& x) { return x.lost.contains({2}); }));
  two = start(port, 6);
  EXPECT_TRUE(one.await([](const heard& x) { return x.found.at({2}) == 2; }));
  one.say({2}, append_of(1000));
  EXPECT_TRUE(one.await(answered(1000)));
  two = nullptr;
  two = start(port, 5);
  EXPECT_TRUE(one.await([](const heard& x) {
    return std::ranges::count(x.refusals,
                              std::tuple{member_id{2}, hello_refusal::older_boot, false})
           > 0;
  }));
  EXPECT_FALSE(one.now().reaches({2}));
}

/// A test that cannot be made here: where it must be, it fails.
void give_up(const char* why) {
  const auto* ci = std::getenv("CI");
  ASSERT_FALSE(ci && std::string{ci} == "true") << why;
  GTEST_SKIP() << why;
}

bool run(const std::string& command) {
  return std::system((command + " >/dev/null 2>&1").c_str()) == 0;
}

// CAF would take both for the same process, and their connection for one to itself.
TEST(peer_process, two_members_with_the_same_process_id_on_one_network_reach_each_other) {
  if (!run("unshare --pid --fork true"))
    return give_up("no process namespace can be made: this needs root");
  std::vector<std::string> alone{"unshare", "--pid", "--fork", "--kill-child"};
  child_member two{{.id = 2, .by = alone}};
  child_member three{{.id = 3, .others = {"2=" + two.url()}, .by = alone}};
  EXPECT_EQ(three.next_line(), "up");
}

/// A network of its own at the other end of a wire: 10.213.x.1 here, 10.213.x.2 there.
class far_network {
public:
  far_network() {
    auto number = getpid() % 250 + 1;
    auto id = std::to_string(getpid());
    name_ = "troupe-peer-" + id;
    wire_ = "tp" + id;
    auto prefix = "10.213." + std::to_string(number);
    near_ = prefix + ".1";
    far_ = prefix + ".2";
    exists_ = run("ip netns add " + name_)
              && run("ip link add " + wire_ + "a type veth peer name " + wire_ + "b netns " + name_)
              && run("ip addr add " + near_ + "/30 dev " + wire_ + "a")
              && run("ip link set " + wire_ + "a up")
              && inside("ip addr add " + far_ + "/30 dev " + wire_ + "b")
              && inside("ip link set " + wire_ + "b up") && inside("ip link set lo up");
  }

  ~far_network() {
    run("ip link del " + wire_ + "a");
    run("ip netns del " + name_);
  }

  bool exists() const {
    return exists_;
  }

  const std::string& near_address() const {
    return near_;
  }

  const std::string& far_address() const {
    return far_;
  }

  std::vector<std::string> entrance() const {
    return {"ip", "netns", "exec", name_};
  }

  /// Packets vanish, in both directions: what arrives is not answered.
  bool cut() const {
    return inside("ip route add blackhole " + near_ + "/32");
  }

  bool heal() const {
    return inside("ip route del blackhole " + near_ + "/32");
  }

  bool slow_down() const {
    return run("tc qdisc add dev " + wire_ + "a root tbf rate 8mbit burst 32kbit latency 50ms");
  }

private:
  bool inside(const std::string& command) const {
    return run("ip netns exec " + name_ + " " + command);
  }

  std::string name_;
  std::string wire_;
  std::string near_;
  std::string far_;
  bool exists_ = false;
};

class peer_far_away : public ::testing::Test {
protected:
  void SetUp() override {
    if (!far.exists())
      give_up("no network namespace can be made: this needs root and iproute2");
  }

  /// A member here that the far one reaches.
  std::unique_ptr<member_stand_in> near_member() {
    return std::make_unique<member_stand_in>(1, [&](peer_config& config) {
      config.listen = {{"", 0}};
      config.timing.silence = silence_timeout;
    });
  }

  std::string url_of(const member_stand_in& near) {
    return "http://" + far.near_address() + ":" + std::to_string(near.port());
  }

  far_network far;
};

// The kernel's own repetition would take seconds after the network has healed.
TEST_F(peer_far_away, a_cut_is_noticed_soon_disturbs_nobody_else_and_is_over_soon_after_healing) {
  auto one = near_member();
  member_stand_in three{3};
  child_member two{
    {.host = far.far_address(), .others = {"1=" + url_of(*one)}, .by = far.entrance()}};
  one->configure({{{2}, {two.url()}}, {{3}, {three.url()}}});
  ASSERT_TRUE(one->await_link({2}) && one->await_link({3}));
  ASSERT_TRUE(far.cut());
  auto cut = steady_clock::now();
  one->say({2}, append_of(1000));
  EXPECT_TRUE(one->await([](const heard& x) { return x.lost.contains({2}); }));
  EXPECT_GT(steady_clock::now() - cut, 500ms);
  for (std::size_t i = 1; steady_clock::now() - cut < 6s; ++i) {
    one->say({3}, append{.term = {1}, .leader = {1}});
    EXPECT_TRUE(three.await([=](const heard& x) { return x.appends.size() >= i; }));
    std::this_thread::sleep_for(20ms);
  }
  EXPECT_FALSE(one->now().lost.contains({3}));
  EXPECT_FALSE(one->now().reaches({2}));
  ASSERT_TRUE(far.heal());
  auto healed = steady_clock::now();
  EXPECT_TRUE(one->await([](const heard& x) { return x.found.at({2}) > x.lost.at({2}); }));
  auto took = steady_clock::now() - healed;
  std::cout << "reconnected after "
            << std::chrono::duration_cast<std::chrono::milliseconds>(took).count() << " ms\n";
}

// CAF's own heartbeats end such a connection in the middle of the message.
TEST_F(peer_far_away, a_message_that_takes_longer_than_the_silence_allowed_arrives) {
  auto one = near_member();
  child_member two{
    {.host = far.far_address(), .others = {"1=" + url_of(*one)}, .by = far.entrance()}};
  one->configure({{{2}, {two.url()}}});
  ASSERT_TRUE(one->await_link({2}));
  if (!far.slow_down())
    return give_up("no slow network can be made: this needs tc");
  auto began = steady_clock::now();
  one->say({2}, append_of(6'000'000));
  EXPECT_TRUE(one->await(answered(6'000'000)));
  EXPECT_GT(steady_clock::now() - began, silence_timeout * 3 / 2) << "else this test shows nothing";
  EXPECT_FALSE(one->now().lost.contains({2}));
}

} // namespace
} // namespace troupe::peer
