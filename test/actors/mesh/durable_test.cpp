#include "test/actors/mesh/mesh_fixture.hpp"

namespace troupe::test::durables {
namespace {

using notebook = probe::extend<caf::reacts_to<reminder>>;

struct notes {
  int count = 0;
  std::string text = {};
};

/// Runs a command, and responds with the count and the text.
notebook::behavior_type run_notebook(notebook::pointer self, const durable<notes>& me,
                                     probe_counts* counts) {
  ++counts->started;
  return {[=](const std::string& command) -> caf::result<std::string> {
            ++counts->handled;
            if (command != "read" && !command.starts_with("remind"))
              ++me->count;
            if (command == "block")
              counts->wait_for_release();
            if (command == "throw")
              throw std::runtime_error{"bad input"};
            if (command == "erase")
              me.erase();
            if (command.starts_with("grow"))
              me->text.assign(command == "grow" ? 2 << 20 : 200'000, 'x');
            if (command == "grow" || command == "notify")
              self->request(me.mesh().singleton<probe>("one"), caf::infinite, command)
                .then([=](const std::string&) { me->text = "notified"; }, [](const caf::error&) {});
            if (command == "remind") {
              me.remind("moved", 0ms);
              me.remind("canceled", 0ms);
              me.remind("moved", 1ms);
              me.cancel_reminder("canceled");
            }
            if (command.starts_with("remind "))
              me.remind(command.substr(7), 1h);
            return std::to_string(me->count) + me->text.substr(0, 100);
          },
          [=](const reminder& due) -> caf::result<void> {
            if (due.attempt == 1 && me->count == 0)
              return caf::sec::runtime_error;
            me->text += due.name;
            if (++me->count < 3)
              me.remind(due.name, due.due);
            return caf::unit;
          }};
}

struct durable_entity : mesh_fixture {
  static sharded<notebook> host(mesh_process& process, const shard_options& shards = {}) {
    return process.mesh.host_entities("notes", shards, run_notebook, &process.counts);
  }

  std::optional<kv::entry> stored(const std::string& id) const {
    return store().get("mesh/state/5:notes/" + id);
  }

  /// Sends the commands while the first entity is blocked, and returns the responses or errors.
  static std::vector<std::string>
  ask_together(mesh_process& from, const sharded<notebook>& all,
               const std::vector<std::pair<std::string, std::string>>& commands) {
    std::vector pending{from.begin(all[commands.front().first], "block")};
    EXPECT_TRUE(eventually([&] { return from.counts.blocked == 1; }));
    for (const auto& [id, command] : commands)
      pending.push_back(from.begin(all[id], command));
    from.status();
    from.counts.release();
    std::vector<std::string> results;
    for (auto& each : pending)
      each.receive([&](const std::string& text) { results.push_back(text); },
                   [&](const caf::error& why) { results.emplace_back(kv::to_error(why).what()); });
    return results;
  }
};

TEST_F(durable_entity, is_stored_before_its_response_and_follows_a_move) {
  auto& a = join("a");
  auto& b = join("b");
  host(a);
  const probe entity = b.mesh.entities<probe>("notes")["x"];
  EXPECT_EQ(b.ask(entity, "read"), "0");
  EXPECT_FALSE(stored("x"));
  EXPECT_EQ(b.ask(entity, "add"), "1");
  EXPECT_EQ(decode_state<notes>(stored("x").value().value).count, 1);
  host(b);
  a.leave();
  EXPECT_EQ(b.ask(entity, "read"), "1");
  EXPECT_EQ(stored("x").value().version, 1);
  EXPECT_EQ(b.ask(entity, "erase"), "0");
  EXPECT_FALSE(stored("x"));
}

TEST_F(durable_entity, queued_requests_share_a_commit) {
  auto& a = join("a");
  const auto results =
    ask_together(a, host(a), std::vector(90, std::pair<std::string, std::string>{"x", "add"}));
  EXPECT_EQ(results.back(), "91");
  EXPECT_LT(stored("x").value().version, 20);
}

TEST_F(durable_entity, entities_share_commits_and_a_refused_one_fails_alone) {
  members = cluster::launch({.members = 1, .configure = [](std::size_t, node_config& config) {
                               config.max_request_bytes = 100'000;
                             }});
  auto& a = join("a");
  std::vector<std::pair<std::string, std::string>> commands;
  commands.reserve(300);
  for (int id = 0; id < 300; ++id)
    commands.emplace_back(std::to_string(id), id == 150 ? "grow a little" : "add");
  const auto results = ask_together(a, host(a), commands);
  EXPECT_EQ(std::ranges::count(results, "1"), 299);
  EXPECT_THAT(results.at(151), testing::HasSubstr("too large"));
  std::set<std::int64_t> revisions;
  for (const auto& each : keys("state/"))
    revisions.insert(each.mod_revision);
  EXPECT_EQ(keys("state/").size(), 299U);
  EXPECT_LT(revisions.size(), 299U);
}

TEST_F(durable_entity, a_failure_discards_changes_and_messages) {
  auto& a = join("a");
  auto& b = join("b");
  b.host_singleton();
  const probe entity = host(a)["x"];
  a.ask(entity, "add");
  EXPECT_THAT(a.failure(entity, "grow"), fails_as(too_large, unknown, "the limit is 1048576"));
  EXPECT_THAT(a.failure(entity, "throw"), fails_as(other, unknown, "bad input"));
  EXPECT_EQ(a.ask(entity, "notify"), "2");
  // No request follows this change.
  EXPECT_TRUE(
    eventually([&] { return decode_state<notes>(stored("x")->value).text == "notified"; }));
  EXPECT_EQ(b.counts.handled, 1);
}

TEST_F(durable_entity, does_not_start_on_a_state_that_it_cannot_read) {
  store().put("mesh/state/5:notes/x", "foreign");
  auto& a = join("a");
  const auto all = host(a);
  EXPECT_THAT(a.failure(all["x"], "add"),
              fails_as(wrong_interface, not_executed, "loading the state of the entity \"x\""));
  EXPECT_EQ(a.ask(all["y"], "add"), "1");
  EXPECT_EQ(a.counts.started, 1);
  EXPECT_EQ(stored("x").value().value, "foreign");
}

TEST_F(durable_entity, a_reminder_is_replaced_canceled_repeated_and_set_again) {
  auto& a = join("a");
  const probe entity = host(a, {.idle_timeout = 50ms})["x"];
  a.ask(entity, "remind");
  EXPECT_TRUE(eventually([&] { return keys("reminders/").empty(); }));
  EXPECT_EQ(a.ask(entity, "read"), "3movedmovedmoved");
  // As after a crash between the commit and the deletion of the key.
  store().put("mesh/reminders/5:notes/000000000000001/x/moved", "");
  EXPECT_TRUE(eventually([&] { return keys("reminders/").empty(); }));
  EXPECT_EQ(a.ask(entity, "read"), "3movedmovedmoved");
}

TEST_F(durable_entity, queued_requests_set_more_reminders_than_fit_a_transaction) {
  options.window = 1000;
  auto& a = join("a");
  const auto all = host(a);
  std::vector<std::pair<std::string, std::string>> commands;
  commands.reserve(400);
  for (int name = 0; name < 400; ++name)
    commands.emplace_back("x", "remind " + std::to_string(name));
  EXPECT_THAT(ask_together(a, all, commands), testing::Each("1"));
  EXPECT_EQ(keys("reminders/").size(), 400U);
  EXPECT_EQ(a.ask(all["x"], "erase"), "0");
  EXPECT_FALSE(stored("x"));
}

using deadlines = mesh_fixture;

TEST_F(deadlines, a_request_that_waits_for_an_owner_is_not_started_late) {
  auto& a = join("a");
  const auto proxy = a.mesh.singleton<probe>("one");
  auto patient_request = a.begin(proxy, "first");
  EXPECT_THAT(a.failure(with_timeout(proxy, 100ms), "late"),
              fails_as(timeout, not_executed, "no process hosts it"));
  a.host_singleton();
  EXPECT_EQ(mesh_process::await(patient_request), "first");
  EXPECT_EQ(a.ask(proxy, "last"), "last");
  EXPECT_EQ(a.counts.handled, 2);
}

TEST_F(deadlines, a_request_in_a_mailbox_is_not_started_late) {
  auto& a = join("a");
  const auto proxy = a.host_singleton();
  auto blocker = a.begin(proxy, "block");
  ASSERT_TRUE(eventually([&] { return a.counts.blocked == 1; }));
  EXPECT_EQ(a.failure(with_timeout(proxy, 100ms), "late").code(), timeout);
  a.status();
  std::this_thread::sleep_for(100ms); // The receiver counts from the arrival.
  a.counts.release();
  mesh_process::await(blocker);
  EXPECT_EQ(a.ask(proxy, "last"), "last");
  EXPECT_EQ(a.counts.handled, 2);
}

TEST_F(deadlines, with_timeout_refuses_bad_arguments) {
  auto& a = join("a");
  EXPECT_THROW(with_timeout(a.publish("local"), 1s), kv::error);
  EXPECT_THROW(with_timeout(probe{}, 1s), kv::error);
  EXPECT_THROW(with_timeout(a.mesh.singleton<probe>("one"), 0s), kv::error);
}

} // namespace
} // namespace troupe::test::durables
