// The results of v2 writes, reads, expiry and history searches.

#include "test/storage/v2_fixture.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::v2 {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::StartsWith;

struct v2_tree : testing::Test, tree_member {};

TEST_F(v2_tree, set_creates_parents_and_a_new_node_but_update_keeps_the_created_index) {
  EXPECT_EQ(write("op: SET path: '/a/b/c' value: '1'"), "SET /a/b/c=1 1/1");
  EXPECT_EQ(write("op: SET path: '/a/b/c'"), "SET /a/b/c= 2/2 was /a/b/c=1 1/1");
  EXPECT_EQ(write("op: UPDATE path: '/a/b/c' value: '3'"), "UPDATE /a/b/c=3 2/3 was /a/b/c= 2/2");
  EXPECT_EQ(read("path: '/' recursive: true"), "GET / 0/0 [/a/ 1/1 [/a/b/ 1/1 [/a/b/c=3 2/3]]]");
}

TEST_F(v2_tree, failed_writes_name_their_cause_and_change_nothing) {
  write("op: SET path: '/d/f' value: 'v'");
  const auto digest = store->digest();
  EXPECT_EQ(write("op: UPDATE path: '/d/x/y'"), "100 /d/x");
  EXPECT_EQ(write("op: SET path: '/x/y' refresh: true"), "100 /x");
  EXPECT_EQ(write("op: SET path: '/d' dir: true"), "102 /d");
  EXPECT_EQ(write("op: UPDATE path: '/d' value: 'v'"), "102 /d");
  EXPECT_EQ(write("op: COMPARE_AND_SWAP path: '/d' prev_index: 1"), "102 /d");
  EXPECT_EQ(write("op: DELETE path: '/d'"), "102 /d");
  EXPECT_EQ(write("op: COMPARE_AND_DELETE path: '/' prev_index: 1"), "102 ");
  EXPECT_EQ(write("op: SET path: '/d/f/x/y'"), "104 /d/f");
  EXPECT_EQ(write("op: CREATE_IN_ORDER path: '/d/f'"), "104 /d/f");
  EXPECT_EQ(write("op: CREATE path: '/d/f'"), "105 /d/f");
  EXPECT_EQ(write("op: DELETE path: '/' recursive: true"), "107 /");
  EXPECT_EQ(write("op: DELETE path: '/d' dir: true"), "108 /d");
  EXPECT_EQ(store->digest(), digest);
  const auto applied = commit();
  EXPECT_EQ(applied->changes.size(), 1U);
  EXPECT_EQ(applied->counts.sets.success, 1U);
  EXPECT_EQ(applied->counts.sets.fail, 3U);
  EXPECT_EQ(commit(), nullptr);
}

TEST_F(v2_tree, comparisons_report_each_mismatch) {
  write("op: SET path: '/k' value: 'v'");
  EXPECT_EQ(write("op: COMPARE_AND_SWAP path: '/k' prev_value: 'x' prev_index: 1"), "101 [x != v]");
  EXPECT_EQ(write("op: COMPARE_AND_DELETE path: '/k' prev_index: 7"), "101 [7 != 1]");
  EXPECT_EQ(write("op: COMPARE_AND_SWAP path: '/k' prev_value: 'x' prev_index: 7"),
            "101 [x != v] [7 != 1]");
  EXPECT_EQ(write("op: COMPARE_AND_SWAP path: '/k' prev_value: 'v' value: 'w'"),
            "COMPARE_AND_SWAP /k=w 1/2 was /k=v 1/1");
  EXPECT_EQ(write("op: COMPARE_AND_DELETE path: '/k' prev_index: 2"),
            "COMPARE_AND_DELETE /k 1/3 was /k=w 1/2");
}

TEST_F(v2_tree, in_order_keys_are_named_after_their_index) {
  EXPECT_EQ(write("op: CREATE_IN_ORDER path: '/q'"), "CREATE /q/00000000000000000001= 1/1");
  EXPECT_EQ(write("op: CREATE_IN_ORDER path: '/' dir: true"), "CREATE /00000000000000000002/ 2/2");
}

TEST_F(v2_tree, listings_are_sorted_and_omit_hidden_nodes_and_similar_names) {
  for (const std::string path : {"/d/z", "/d/_h/x", "/d/_i", "/d/A/b", "/d0/x", "/d-/x"})
    write("op: SET path: '" + path + "'");
  EXPECT_EQ(read("path: '/d'"), "GET /d/ 1/1 [/d/A/ 4/4] [/d/z= 1/1]");
  EXPECT_EQ(read("path: '/d' recursive: true"),
            "GET /d/ 1/1 [/d/A/ 4/4 [/d/A/b= 4/4]] [/d/z= 1/1]");
  EXPECT_EQ(read("path: '/d/_h'"), "GET /d/_h/ 2/2 [/d/_h/x= 2/2]");
  EXPECT_EQ(read("path: '/d/z/x'"), "104 /d/z");
  EXPECT_THAT(read("path: '/d' recursive: true", {.nodes = 3, .bytes = 14}), StartsWith("GET"));
  EXPECT_EQ(read("path: '/d' recursive: true", {.nodes = 2}), "too large");
  EXPECT_EQ(read("path: '/d' recursive: true", {.bytes = 13}), "too large");
}

TEST_F(v2_tree, recursive_delete_removes_hidden_nodes_and_their_ttls) {
  write("op: SET path: '/d/_h/x'" + expiring(5));
  write("op: SET path: '/d0'");
  commit();
  write("op: SET path: '/d/y'");
  EXPECT_EQ(write("op: DELETE path: '/d' recursive: true"), "DELETE /d/ 1/4 was /d/ 1/1");
  EXPECT_THAT(commit()->changes.back().removed, ElementsAre("/d/_h/x", "/d/_h", "/d/y"));
  EXPECT_EQ(keys->next_expiration(), 0);
  EXPECT_EQ(read("path: '/d/_h/x'"), "100 /d");
  EXPECT_EQ(read("path: '/d0'"), "GET /d0= 2/2");
}

TEST_F(v2_tree, rejects_malformed_and_oversized_paths) {
  std::string deep;
  for (std::size_t i = 0; i < max_path_depth; ++i)
    deep += "/d";
  const auto longest = "/" + std::string(max_path_bytes - 1, 'k');
  for (const auto& path : {deep, longest}) {
    EXPECT_THAT(write("op: SET dir: true path: '" + path + "'"), StartsWith("SET"));
    EXPECT_THAT(write("op: SET path: '" + path + "/x'"), StartsWith("209"));
    EXPECT_THAT(write("op: CREATE_IN_ORDER path: '" + path + "'"), StartsWith("209"));
  }
  for (const std::string path : {"", "a", "/a/", "/a//b"}) {
    EXPECT_THAT(write("op: SET path: '" + path + "'"), StartsWith("209"));
    EXPECT_THAT(read("path: '" + path + "'"), StartsWith("209"));
  }
}

TEST_F(v2_tree, nodes_expire_in_order_of_time_and_never_early) {
  write("op: SET path: '/late'" + expiring(30));
  write("op: SET path: '/d' dir: true" + expiring(10));
  write("op: SET path: '/d/child'" + expiring(20));
  EXPECT_THAT(expire(9), IsEmpty());
  EXPECT_EQ(keys->next_expiration(), epoch + 10);
  EXPECT_THAT(expire(30),
              ElementsAre("EXPIRE /d/ 2/4 was /d/ 2/2 @10", "EXPIRE /late 1/5 was /late= 1/1 @30"));
  EXPECT_EQ(keys->next_expiration(), 0);
  write("op: SET path: '/again'" + expiring(1));
  EXPECT_EQ(expire(1).size(), 1U);
}

TEST_F(v2_tree, a_write_replaces_or_removes_the_ttl) {
  write("op: SET path: '/k' value: 'v'" + expiring(10));
  commit();
  EXPECT_EQ(write("op: SET path: '/k' refresh: true" + expiring(20)),
            "SET /k=v 2/2 @20 was /k=v 1/1 @10 refresh");
  commit();
  EXPECT_EQ(keys->next_expiration(), epoch + 20);
  write("op: UPDATE path: '/k' value: 'w'");
  EXPECT_THAT(expire(99), IsEmpty());
  EXPECT_EQ(keys->next_expiration(), 0);
}

TEST_F(v2_tree, updating_a_directory_keeps_its_stored_modified_index) {
  write("op: SET path: '/d' dir: true");
  EXPECT_EQ(write("op: UPDATE path: '/d'" + expiring(5)), "UPDATE /d/ 1/2 @5 was /d/ 1/1");
  EXPECT_EQ(read("path: '/d'"), "GET /d/ 1/1 @5");
}

TEST_F(v2_tree, a_wait_finds_the_first_matching_event_but_no_refresh) {
  write("op: SET path: '/d/k' value: 'v'");
  write("op: UPDATE path: '/d/k' refresh: true" + expiring(5));
  write("op: SET path: '/dd'");
  EXPECT_EQ(read("op: WAIT path: '/d/k' wait_index: 1"), "SET /d/k=v 1/1");
  EXPECT_EQ(read("op: WAIT path: '/d/k'"), "none");
  EXPECT_EQ(read("op: WAIT path: '/d' wait_index: 1"), "none");
  EXPECT_EQ(read("op: WAIT path: '/d' wait_index: 2 recursive: true"), "none");
  EXPECT_EQ(read("op: WAIT path: '/' wait_index: 2 recursive: true"), "SET /dd= 3/3");
  write("op: DELETE path: '/d' recursive: true");
  EXPECT_EQ(read("op: WAIT path: '/d/k' wait_index: 2"), "DELETE /d/ 1/4 was /d/ 1/1");
}

TEST_F(v2_tree, the_history_keeps_1000_events_across_a_restart) {
  for (int i = 0; i < 1002; ++i)
    write("op: SET path: '/k'");
  commit();
  store->flush();
  reopen();
  write("op: SET path: '/k'");
  EXPECT_EQ(read("op: WAIT path: '/k' wait_index: 3"),
            "401 the requested history has been cleared [4/3]");
  EXPECT_EQ(read("op: WAIT path: '/k' wait_index: 4"), "SET /k= 4/4 was /k= 3/3");
}

TEST(v2_limits, large_events_shorten_the_history) {
  const tree_member one{{.history_bytes = 250}};
  for (const std::string path : {"/a", "/b", "/c"})
    one.write("op: SET path: '" + path + "' value: '" + std::string(100, 'v') + "'");
  EXPECT_THAT(one.read("op: WAIT path: '/a' wait_index: 1"), StartsWith("401"));
  EXPECT_THAT(one.read("op: WAIT path: '/b' wait_index: 2"), StartsWith("SET /b"));
  one.write("op: SET path: '/d' value: '" + std::string(300, 'v') + "'");
  EXPECT_THAT(one.read("op: WAIT path: '/d' wait_index: 4"), StartsWith("SET /d"));
}

TEST(v2_limits, an_oversized_directory_cannot_be_deleted_but_expires_in_steps) {
  const tree_member one{{.removed_nodes = 4, .expiry_nodes = 2}};
  for (const std::string path : {"/d/a/1", "/d/a/2", "/d/b", "/d/c"})
    one.write("op: SET path: '" + path + "'");
  EXPECT_THAT(one.write("op: DELETE path: '/d' recursive: true"), StartsWith("209"));
  one.write("op: UPDATE path: '/d'" + expiring(1));
  EXPECT_THAT(one.expire(1), ElementsAre(StartsWith("EXPIRE /d/a/1"), StartsWith("EXPIRE /d/a/2")));
  EXPECT_TRUE(one.keys->has_expiry_backlog());
  EXPECT_THAT(one.expire(1), ElementsAre(StartsWith("EXPIRE /d/a/ "), StartsWith("EXPIRE /d/b")));
  EXPECT_THAT(one.expire(1), ElementsAre(StartsWith("EXPIRE /d/ ")));
  EXPECT_FALSE(one.keys->has_expiry_backlog());
  EXPECT_EQ(one.read("path: '/'"), "GET / 0/0");
}

} // namespace
} // namespace troupe::v2
