#include "actors/lab/core/node_runtime.hpp"
#include "actors/lab/core/simulation.hpp"
#include "actors/sim/core/simulated_disk.hpp"
#include "storage/fs/whole_file.hpp"
#include "test/actors/mesh/sample_values.hpp"

#include <caf/actor_system_config.hpp>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <troupe/lab.hpp>

namespace troupe::lab {
namespace {

using namespace std::chrono_literals;
using testing::AnyOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::ThrowsMessage;

struct ledger {
  int entries = 0;
  std::string text;
  TROUPE_LAB_FIELDS(ledger, entries, text);
};

/// A host that has only a disk.
class disk_host final : public detail::node_host {
public:
  sim::simulated_disk device{1};
  std::vector<std::string> failures;

  storage::file_system& files() override {
    return device;
  }

  std::string directory() const override {
    return "/data";
  }

  void disk_failed(const std::string& reason) override {
    failures.push_back(reason);
  }

  void fail(std::string reason) override {
    ADD_FAILURE() << reason;
  }

  void send(detail::packet, const caf::message&) override {}
  void record(sim::trace_event::type, const std::string&) override {}
  void complete(std::size_t, std::any, const std::string&) override {}
  void cancel(std::size_t) override {}

  caf::strong_actor_ptr connect_store(std::chrono::milliseconds) override {
    return nullptr;
  }

  std::size_t invoke(operation) override {
    return 0;
  }
};

class lab_disk : public testing::Test {
protected:
  lab_disk() {
    format(1);
  }

  void format(std::uint64_t seed) {
    runtime.stop();
    host.device = sim::simulated_disk{seed};
    host.device.make_directory(host.directory());
  }

  void crash() {
    runtime.stop();
    host.device.crash({.flipped_bits = 3});
  }

  /// For many seeds, fails `sync` at each of its disk calls in turn, crashes, and calls `check`.
  void tear_each_call(const std::function<void()>& write, const std::function<void()>& check) {
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
      for (std::uint64_t calls = 0;; ++calls) {
        format(seed);
        write();
        host.device.fail_after(calls);
        try {
          files.sync();
          break;
        } catch (const std::runtime_error&) {
          crash();
          check();
        }
      }
    }
  }

  experiment nothing{"disk"};
  caf::actor_system_config config;
  caf::actor_system system{config.set("scheduler.policy", caf::atom("testing"))};
  disk_host host;
  detail::node_runtime runtime{nothing.definition(), system, host, {.id = 1}};
  disk files = node_base{runtime}.disk();
};

TEST_F(lab_disk, reads_see_unsynced_writes_and_a_crash_loses_them) {
  EXPECT_FALSE(files.load<int>("count"));
  files.save("count", 1);
  files.append("log", "abc");
  files.sync();
  files.save("count", 2);
  files.save("other", ledger{3, "x"});
  files.write("log", 2, "XY");
  EXPECT_EQ(files.load<int>("count"), 2);
  EXPECT_EQ(files.load<ledger>("other")->text, "x");
  EXPECT_EQ(files.read("log"), "abXY");
  crash();
  EXPECT_EQ(files.load<int>("count"), 1);
  EXPECT_FALSE(files.load<ledger>("other"));
  EXPECT_EQ(files.read("log"), "abc");
}

TEST_F(lab_disk, keeps_every_value_unchanged) {
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    const auto saved = troupe::test::sample_of(seed);
    files.save("sample", saved);
    files.sync();
    crash();
    ASSERT_TRUE(files.load<troupe::test::sample>("sample") == saved) << "seed " << seed;
  }
}

TEST_F(lab_disk, opens_values_of_formats_1_and_2) {
  using namespace std::string_literals;
  for (const auto& [name, bytes] :
       std::map<std::string, std::string>{{"ledger", "\0\0\0\7\2hi"s},
                                          {"reals", "\xbf\xf8\0\0\0\0\0\0\0\x40\0\0\0040.25"s},
                                          {"second", "\377lab-2 108f84b4\x7f\x80\0\0\377IEEE754"s}})
    storage::write_checked_file(host.device, host.directory(), name + ".value", bytes);
  EXPECT_EQ(files.load<ledger>("ledger")->describe_fields(), R"(entries=7, text="hi")");
  EXPECT_EQ((files.load<std::tuple<double, float, long double>>("reals")),
            std::tuple(-1.5, 0x1.8p-127F, 0.25L));
  EXPECT_EQ(files.load<float>("second"), HUGE_VALF);
}

TEST_F(lab_disk, synced_files_match_a_string_through_random_writes_and_crashes) {
  std::mt19937_64 random{7};
  std::string synced;
  std::string expected;
  for (int step = 0; step < 3000; ++step) {
    const auto offset = random() % (expected.size() + 1);
    const std::string bytes(random() % 700, static_cast<char>('a' + step % 26));
    switch (random() % 5) {
    case 0:
      files.write("log", offset, bytes);
      expected.replace(offset, bytes.size(), bytes);
      break;
    case 1:
      files.append("log", bytes);
      expected += bytes;
      break;
    case 2:
      files.truncate("log", offset + 100);
      expected.resize(std::min(offset + 100, expected.size()));
      break;
    case 3:
      files.sync();
      synced = expected;
      break;
    default:
      crash();
      expected = synced;
    }
    ASSERT_EQ(files.read("log"), expected) << "step " << step;
  }
}

TEST_F(lab_disk, torn_save_leaves_the_old_or_the_new_value) {
  const std::string before(2000, 'a');
  const std::string after(3000, 'b');
  std::set<std::string> seen;
  tear_each_call(
    [&] {
      files.save("value", before);
      files.sync();
      files.save("value", after);
    },
    [&] {
      seen.insert(files.load<std::string>("value").value_or("lost"));
      files.save("value", std::string{"later"});
      files.sync();
      crash();
      EXPECT_EQ(files.load<std::string>("value"), "later");
    });
  EXPECT_THAT(seen, ElementsAre(before, after));
}

TEST_F(lab_disk, torn_sync_can_keep_either_of_two_values_alone) {
  std::set<std::pair<bool, bool>> seen;
  tear_each_call(
    [&] {
      files.save("a", 1);
      files.save("b", 1);
    },
    [&] { seen.emplace(files.load<int>("a").has_value(), files.load<int>("b").has_value()); });
  EXPECT_EQ(seen.size(), 4U);
}

TEST_F(lab_disk, torn_append_is_visible_and_spares_synced_bytes_in_its_sector) {
  const std::string synced(100, 'a');
  const std::string appended(1500, 'b');
  bool was_cut = false;
  bool was_corrupt = false;
  tear_each_call(
    [&] {
      files.append("log", synced);
      files.sync();
      files.append("log", appended);
    },
    [&] {
      const auto log = files.read("log");
      ASSERT_EQ(log.substr(0, synced.size()), synced);
      was_cut |= log.size() > synced.size() && log.size() < synced.size() + appended.size();
      was_corrupt |= log.find_first_not_of('b', synced.size()) != std::string::npos;
    });
  EXPECT_TRUE(was_cut);
  EXPECT_TRUE(was_corrupt);
}

TEST_F(lab_disk, torn_truncate_leaves_the_old_or_the_new_size) {
  tear_each_call(
    [&] {
      files.append("log", "abcdef");
      files.sync();
      files.truncate("log", 2);
    },
    [&] { EXPECT_THAT(files.read("log"), AnyOf("abcdef", "ab")); });
}

TEST_F(lab_disk, io_error_is_reported_once_and_fails_all_later_calls) {
  files.save("count", 1);
  host.device.fail_after(0);
  EXPECT_THROW(files.sync(), std::runtime_error);
  EXPECT_THROW(files.sync(), std::runtime_error);
  EXPECT_THROW(files.load<int>("count"), std::runtime_error);
  EXPECT_THAT(host.failures, ElementsAre(HasSubstr("input/output error")));
}

TEST_F(lab_disk, corrupt_value_is_a_disk_error) {
  files.save("count", 1);
  files.sync();
  crash();
  host.device.corrupt("/data/count.value", 5, 1);
  EXPECT_THROW(files.load<int>("count"), std::runtime_error);
  EXPECT_THAT(host.failures, ElementsAre(HasSubstr("count.value is damaged")));
}

TEST_F(lab_disk, repeated_saves_use_constant_space) {
  for (int i = 0; i < 100; ++i) {
    files.save("count", i);
    files.sync();
  }
  ASSERT_THAT(host.device.paths(), ElementsAre("/data/count.value"));
  EXPECT_EQ(host.device.contents("/data/count.value").size(), 23U);
}

TEST_F(lab_disk, rejects_bad_names_offsets_and_types) {
  for (const std::string& name :
       std::vector<std::string>{"", "..", "../x", "a/b", {"a\0b", 3}, std::string(101, 'a')}) {
    EXPECT_THROW(files.save(name, 1), std::invalid_argument) << name;
    EXPECT_THROW(files.load<int>(name), std::invalid_argument) << name;
    EXPECT_THROW(files.append(name, "x"), std::invalid_argument) << name;
  }
  EXPECT_THAT([&] { files.write("log", 1, "x"); },
              ThrowsMessage<std::invalid_argument>(HasSubstr("only 0 bytes")));
  files.save("count", 1);
  EXPECT_THROW(files.load<std::int64_t>("count"), std::invalid_argument);
  EXPECT_THROW(files.load<char>("count"), std::invalid_argument);
  EXPECT_THROW(files.load<float>("count"), std::invalid_argument);
  EXPECT_TRUE(host.failures.empty());
}

using scribe = caf::typed_actor<caf::reacts_to<int>>;

/// Appends a record to a log every 10 ms, and saves their number.
scribe::behavior_type keep_ledger(scribe::stateful_pointer<ledger> self, node<scribe> me) {
  const std::string record(700, 'r');
  self->state.entries = me.disk().load<int>("entries").value_or(0);
  const auto log = me.disk().read("log");
  if (log.size() % record.size() != 0 || log.find_first_not_of('r') != std::string::npos)
    self->state.text = "torn";
  me.every("append", 10ms, [=] {
    me.disk().append("log", record);
    me.disk().save("entries", self->state.entries + 1);
    me.disk().sync();
    ++self->state.entries;
  });
  return {[](int) {}};
}

TEST(lab_disk_faults, torn_write_tears_a_log_but_no_value) {
  experiment e{"ledger", {.fault_period = 200ms, .recovery_period = 50ms}};
  e.add_nodes("scribe", 1, keep_ledger);
  e.always("synced entries survive", [most = 0](const world& w) mutable {
    const auto entries = w.values(&ledger::entries);
    return entries.empty() || std::exchange(most, *entries.begin()) <= *entries.begin();
  });
  e.sometimes("torn", [](const world& w) { return w.count(&ledger::text, "torn") == 1; });
  int torn = 0;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    const fault tear{.at = 55ms,
                     .kind = "torn_write",
                     .nodes = {1},
                     .lasts = 100ms,
                     .amount = static_cast<std::int64_t>(seed % 10)};
    sim::trace trace;
    const auto result = detail::simulate(e.definition(), {.seed = seed, .faults = {tear}}, trace);
    ASSERT_FALSE(result.violation) << "seed " << seed << ": " << result.violation->explanation;
    torn += result.reached.at(0) ? 1 : 0;
  }
  EXPECT_GT(torn, 0);
}

} // namespace
} // namespace troupe::lab
