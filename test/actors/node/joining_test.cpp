#include "actors/node/joining/joining.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <set>

namespace troupe {
namespace {

using testing::HasSubstr;

constexpr member_id ours{4};

/// A cluster of 1 and 2, to which 4 was added; whoever listens at "http://n3:1" wants to be that.
struct joining_test : testing::Test {
  joining_test() {
    config.name = "n3";
    config.data_dir = "n3.troupe";
    config.advertise_peer_urls = {"http://n3:1"};
    config.initial_cluster = {
      {"n1", {"http://n1:1"}}, {"n2", {"http://n2:1"}}, {"n3", {"http://n3:1"}}};
    now.members[{1}] = {.peer_urls = {"http://n1:1"}, .name = "n1"};
    now.members[{2}] = {.peer_urls = {"http://n2:1"}, .name = "n2"};
    now.members[ours] = {.peer_urls = {"http://n3:1"}, .name = ""};
    started = {{{1}, "n1"}, {{2}, "n2"}};
  }

  judged_answer judge(std::optional<data_identity> known = std::nullopt) const {
    return judge_answer(
      config, {.cluster = {7}, .member = {1}, .configuration = encode(now), .started = started},
      known);
  }

  node_config config;
  configuration now;
  std::vector<started_member> started;
};

TEST_F(joining_test, who_was_added_learns_who_it_is_and_whom_it_reaches) {
  const auto judged = judge();
  ASSERT_TRUE(judged.invited);
  EXPECT_EQ(judged.invited->identity, (data_identity{{7}, ours}));
  auto others = now.members;
  others.erase(ours);
  EXPECT_EQ(judged.invited->others, others);
}

TEST_F(joining_test, prefers_the_peer_that_knows_of_a_removal) {
  const description_v1 behind{.cluster = {7}, .configuration = encode(now)};
  now.members.erase(ours);
  now.removed.insert(ours);
  const description_v1 current{.cluster = {7}, .configuration = encode(now)};
  EXPECT_TRUE(is_newer(current, behind));
  EXPECT_FALSE(is_newer(behind, current) || is_newer(current, current));
  EXPECT_FALSE(is_newer(current, {.cluster = {8}}));
}

TEST_F(joining_test, who_was_not_added_is_told_how) {
  now.members.erase(ours);
  const auto judged = judge();
  EXPECT_FALSE(judged.invited || judged.final) << "it may become known";
  EXPECT_THAT(judged.why, HasSubstr("etcdctl member add n3 --peer-urls=http://n3:1"));
}

TEST_F(joining_test, a_cluster_without_members_yet_is_asked_again) {
  const auto judged = judge_answer(config, {.cluster = {7}, .member = {1}}, std::nullopt);
  EXPECT_FALSE(judged.invited || judged.final);
}

TEST_F(joining_test, whoever_is_named_beside_it_belongs_to_the_cluster_checklist_35) {
  config.initial_cluster[1].peer_urls = {"http://elsewhere:1"};
  EXPECT_THAT(judge().why, HasSubstr("n2=http://elsewhere:1, which is not a member of cluster 7"));
  config.initial_cluster.erase(config.initial_cluster.begin() + 1);
  EXPECT_TRUE(judge().invited) << "not all have to be named";
}

TEST_F(joining_test, matches_members_by_resolved_address_unless_that_is_ambiguous) {
  config.initial_cluster[2].peer_urls = config.advertise_peer_urls = {"http://alias:1"};
  std::set<std::string> resolves_to{"http://n3:1"};
  const auto judge_resolved = [&] {
    return judge_answer(config, {.cluster = {7}, .member = {1}, .configuration = encode(now)},
                        std::nullopt, [&](const std::string& member_url, const std::string& url) {
                          return url == "http://alias:1" && resolves_to.contains(member_url);
                        });
  };
  EXPECT_FALSE(judge().invited);
  EXPECT_EQ(judge_resolved().invited.value().identity.member, ours);
  resolves_to.insert("http://n2:1");
  EXPECT_FALSE(judge_resolved().invited);
}

TEST_F(joining_test, no_two_members_have_one_name_checklist_35) {
  started[1].name = "n3";
  const auto judged = judge();
  EXPECT_TRUE(!judged.invited && judged.final);
  EXPECT_THAT(judged.why, HasSubstr("another --name"));
  started.pop_back();
  now.members[{2}].name = "n3";
  EXPECT_FALSE(judge().invited) << "founded under it";
}

TEST_F(joining_test, an_emptied_data_directory_is_recognised_checklist_36) {
  started.push_back({ours, "n3"});
  const auto judged = judge();
  EXPECT_TRUE(!judged.invited && judged.final);
  EXPECT_THAT(judged.why, HasSubstr("troupectl member replace 4"));
  EXPECT_TRUE(judge(data_identity{{7}, ours, true}).invited) << "it has its data";
}

TEST_F(joining_test, data_of_another_cluster_or_of_a_removed_member_do_not_join_checklist_32_35) {
  EXPECT_THAT(judge(data_identity{{8}, ours, true}).why, HasSubstr("of cluster 8"));
  now.removed.insert({9});
  const auto judged = judge(data_identity{{7}, {9}, true});
  EXPECT_TRUE(!judged.invited && judged.final);
  EXPECT_THAT(judged.why, HasSubstr("permanently removed"));
  EXPECT_FALSE(judge(data_identity{{7}, {5}, true}).invited) << "these URLs are another's";
}

} // namespace
} // namespace troupe
