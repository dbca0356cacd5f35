#include "actors/node/data/installation.hpp"
#include "actors/node/data/opened_data.hpp"
#include "actors/node/data/quarantine.hpp"
#include "actors/sim/core/simulated_disk.hpp"
#include "storage/engine/memory_engine.hpp"
#include "storage/engine/memory_state_files.hpp"
#include "storage/mvcc/record.hpp"
#include "storage/requests/membership.hpp"
#include "storage/storage_error.hpp"
#include "test/support/incompressible.hpp"

#include <gtest/gtest.h>
#include <string>

namespace troupe {
namespace {

const std::string root = "/data";
constexpr entry_id at{{4}, {1000}};

known_members three_members() {
  known_members result;
  result.now.cluster = {11};
  for (std::uint64_t id : {7, 8, 9}) {
    result.now.members[{id}] = {.peer_urls = {"http://m" + std::to_string(id)}};
    result.runs[{id}] = {{id * 10}, id};
  }
  return result;
}

class quarantine_file : public testing::Test {
protected:
  quarantine_file() {
    disk.make_directory(root);
  }

  sim::simulated_disk disk{1};
  quarantine custody{disk, root};
};

TEST_F(quarantine_file, tells_all_that_a_member_has_to_know_without_its_state) {
  EXPECT_FALSE(custody.read());
  custody.begin("it differs", at, three_members());
  disk.crash();
  const auto known = custody.read();
  ASSERT_TRUE(known);
  EXPECT_TRUE(known->active);
  EXPECT_EQ(known->reason, "it differs");
  EXPECT_EQ(known->applied, at);
  EXPECT_EQ(known->members, three_members());
  EXPECT_FALSE(known->is_for_good());
}

TEST_F(quarantine_file, counts_the_states_that_were_replaced_until_they_are_forgotten) {
  custody.end();
  EXPECT_FALSE(custody.read()) << "nothing was wrong";
  for (int i = 0; i < 3; ++i) {
    custody.begin("it differs", at, three_members());
    EXPECT_FALSE(custody.read()->is_for_good()) << i;
    custody.end();
    custody.end();
    EXPECT_FALSE(custody.read()->active);
  }
  custody.begin("it differs", at, three_members());
  EXPECT_TRUE(custody.read()->is_for_good());
  custody.forget();
  EXPECT_FALSE(custody.read());
}

TEST_F(quarantine_file, is_refused_if_it_is_damaged) {
  custody.begin("it differs", at, three_members());
  for (std::uint64_t offset = 0; offset < 40; ++offset) {
    disk.corrupt(root + "/quarantine", offset, 1);
    EXPECT_THROW(custody.read(), storage::storage_error) << offset;
    disk.corrupt(root + "/quarantine", offset, 1);
  }
  EXPECT_TRUE(custody.read());
}

/// A founded member on a simulated machine.
class quarantined_member : public testing::Test {
protected:
  quarantined_member() {
    disk.make_directory(root);
    config.data_dir = root;
    config.advertise_peer_urls = {"http://m7"};
    config.initial_cluster = {{"m7", {"http://m7"}}, {"m8", {"http://m8"}}, {"m9", {"http://m9"}}};
    config.random_seed = 1;
    config.log_segment_bytes = 1 << 20;
    config.log_fill_bytes = 64 << 10;
  }

  opened_data open() {
    return open_data(
      config, disk,
      [this](const std::string& directory, const storage::engine_listener&) {
        ++opened;
        if (unreadable)
          throw storage::storage_error{errc::data_damaged, "a bad block"};
        return std::make_unique<storage::memory_engine>(store_disk, directory);
      },
      states, [](const storage::storage_error&) {});
  }

  /// The member applies its first entry, and a key with it.
  void apply_something() {
    auto data = open();
    apply::apply_configuration(*data.store, data.entries.at(0));
    data.store->begin()->put("a", "written", {}, false);
    data.store->commit(data.entries.at(0).id);
    data.store->flush();
  }

  /// The value changes behind the member's back.
  void spoil() {
    storage::memory_engine engine{store_disk, root + "/state"};
    std::string record;
    mvcc::encode_version({.create_revision = 2, .mod_revision = 2, .version = 1}, "spoiled",
                         record);
    auto batch = engine.make_batch();
    batch->put_version("a", 2, record);
    engine.write(*batch);
    engine.flush();
  }

  node_config config;
  sim::simulated_disk disk{1};
  storage::memory_disk store_disk;
  storage::memory_state_files states{store_disk, disk, 1000};
  int opened = 0;
  bool unreadable = false;
};

TEST_F(quarantined_member, does_not_open_its_state_and_knows_the_others_all_the_same) {
  auto members = three_members();
  {
    const auto before = open();
    EXPECT_EQ(opened, 1);
    members.now.cluster = before.identity.cluster;
    quarantine{disk, root}.begin("it differs", {{1}, {1}}, members);
  }
  const auto data = open();
  EXPECT_EQ(opened, 1);
  ASSERT_TRUE(data.quarantine);
  EXPECT_EQ(data.applied(), (entry_id{{1}, {1}}));
  EXPECT_EQ(data.members(), members.now);
  EXPECT_EQ(data.runs.at({9}), (member_run{{90}, 9}));
  EXPECT_EQ(data.hard.boot, boot_count{2}) << "its log goes on";
  EXPECT_EQ(data.log->last(), (entry_id{{1}, {1}}));
}

TEST_F(quarantined_member, needs_no_part_of_its_log_that_its_state_holds) {
  apply_something();
  {
    const auto data = open();
    for (std::uint64_t index = 2; index <= 8; ++index)
      data.log->append(data.hard,
                       std::vector{entry{.id = {{1}, {index}},
                                         .kind = entry_kind::command,
                                         .payload = blob{test::incompressible(600 << 10)}}});
  }
  disk.corrupt(root + "/log/0000000000000002.seg", 5000, 1);
  EXPECT_THROW(open(), storage::storage_error) << "its state holds entry 1 alone";
  {
    storage::memory_engine engine{store_disk, root + "/state"};
    mvcc::store store{engine};
    store.commit({{1}, {8}});
    store.flush();
  }
  {
    const auto data = open();
    EXPECT_FALSE(data.quarantine);
    EXPECT_GT(data.log->before_first().index, log_index{1});
    EXPECT_EQ(data.log->last(), (entry_id{{1}, {8}}));
  }
  // Others may need what a member holds whose state is wrong.
  disk.corrupt(root + "/log/0000000000000003.seg", 5000, 1);
  config.check_state = true;
  spoil();
  EXPECT_THROW(open(), storage::storage_error);
  quarantine{disk, root}.begin("it differs", {{1}, {8}}, three_members());
  EXPECT_THROW(open(), storage::storage_error);
}

TEST_F(quarantined_member, forces_no_new_cluster) {
  open();
  quarantine{disk, root}.begin("it differs", {{1}, {1}}, three_members());
  config.force_new_cluster = true;
  EXPECT_THROW(open(), storage::storage_error);
}

TEST_F(quarantined_member, reads_all_keys_at_the_start_if_it_is_asked_to) {
  apply_something();
  config.check_state = true;
  EXPECT_FALSE(open().quarantine);
  spoil();
  config.check_state = false;
  EXPECT_FALSE(open().quarantine);
  config.check_state = true;
  const auto data = open();
  ASSERT_TRUE(data.quarantine);
  EXPECT_EQ(data.applied(), (entry_id{{1}, {1}}));
  EXPECT_EQ(data.members().voters().size(), 3u);
}

TEST_F(quarantined_member, does_not_read_all_keys_that_have_just_come_from_another_member) {
  apply_something();
  spoil();
  config.check_state = true;
  installation incoming{disk, root};
  disk.make_directory(incoming.incoming_path());
  incoming.decide({{1}, {1}});
  EXPECT_FALSE(open().quarantine);
  EXPECT_TRUE(open().quarantine) << "from the next start on they are its own";
}

TEST_F(quarantined_member, does_not_start_with_wrong_keys_if_there_are_no_others) {
  config.initial_cluster.clear();
  apply_something();
  spoil();
  config.check_state = true;
  EXPECT_THROW(open(), storage::storage_error);
}

TEST_F(quarantined_member, that_cannot_open_its_state_needs_to_know_the_others) {
  open();
  unreadable = true;
  EXPECT_THROW(open(), storage::storage_error);
  note_members(disk, root, three_members());
  const auto data = open();
  ASSERT_TRUE(data.quarantine);
  EXPECT_EQ(data.quarantine->reason, "a bad block");
  EXPECT_EQ(data.applied(), (entry_id{{1}, {1}})) << "what it knows to be committed";
  EXPECT_EQ(data.members(), three_members().now);
}

TEST_F(quarantined_member, forgets_members_whose_file_is_damaged) {
  EXPECT_FALSE(noted_members(disk, root));
  note_members(disk, root, three_members());
  EXPECT_EQ(noted_members(disk, root), three_members());
  disk.corrupt(root + "/members", 9, 1);
  EXPECT_FALSE(noted_members(disk, root));
}

} // namespace
} // namespace troupe
