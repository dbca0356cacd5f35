// The records that describe the cluster: members, alarms and the downgrade.
#include "storage/engine/memory_engine.hpp"
#include "storage/requests/alarms.hpp"
#include "storage/requests/downgrade.hpp"
#include "storage/requests/membership.hpp"
#include "test/support/text_message.hpp"

#include <gtest/gtest.h>

namespace troupe::apply::cluster_record_tests {

struct cluster_records : testing::Test {
  cluster_records() {
    both.members[{1}] = {.peer_urls = {"http://a"}, .name = "a"};
    both.members[{2}] = {.is_learner = true, .peer_urls = {"http://b"}, .name = "b"};
  }

  void configure(const configuration& members) {
    apply_configuration(store, {.kind = entry_kind::configuration, .payload = encode(members)});
  }

  std::string member_list() const {
    etcdserverpb::MemberListResponse response;
    show_members(store, *response.mutable_members());
    return response.ShortDebugString();
  }

  storage::memory_engine engine;
  mvcc::store store{engine};
  configuration both{.cluster = {7}};
};

TEST_F(cluster_records, an_outgoing_member_is_listed_until_the_joint_configuration_ends) {
  const std::string first = R"(members { ID: 1 name: "a" peerURLs: "http://a" })";
  configure(both);
  auto next = both;
  next.outgoing.insert(next.members.extract({2}));
  configure(next);
  EXPECT_EQ(member_list(),
            first + R"( members { ID: 2 name: "b" peerURLs: "http://b" isLearner: true })");
  next.outgoing.clear();
  configure(next);
  EXPECT_EQ(member_list(), first);
}

TEST_F(cluster_records, the_member_records_stand_in_for_a_missing_configuration) {
  configure(both);
  store.erase(storage::family::meta, "configuration");
  EXPECT_EQ(stored_configuration(store, {7}), both);
}

TEST_F(cluster_records, a_publication_of_an_earlier_run_does_not_replace_the_known_run) {
  configure(both);
  for (const auto* run : {"boot: 5 incarnation: 1", "boot: 5 incarnation: 2", "boot: 4"})
    apply_publication(store,
                      test::parse<record::PublishMember>("member_id: 1 " + std::string{run}));
  EXPECT_EQ(known_runs(store).at({1}), (member_run{{5}, 2}));
}

TEST_F(cluster_records, each_member_has_its_own_stored_alarm) {
  alarm_table alarms{store};
  etcdserverpb::AlarmResponse response;
  for (const auto* text : {"action: ACTIVATE memberID: 1", "action: ACTIVATE memberID: 2",
                           "action: ACTIVATE memberID: 3", "action: DEACTIVATE memberID: 2"})
    alarms.apply(test::parse<etcdserverpb::AlarmRequest>("alarm: CORRUPT " + std::string{text}),
                 response);
  EXPECT_EQ(alarms.all().size(), 2U);
  EXPECT_EQ(alarm_table{store}.all(), alarms.all());
}

TEST_F(cluster_records, a_downgrade_can_be_validated_again_after_it_is_cancelled) {
  for (const std::string action : {"ENABLE", "CANCEL"}) {
    etcdserverpb::DowngradeResponse applied;
    apply(store, test::parse<etcdserverpb::DowngradeRequest>("action: " + action), applied);
    store.commit({{1}, {1}});
    EXPECT_EQ(applied.header().revision(), 1);
    etcdserverpb::DowngradeResponse validated;
    EXPECT_EQ(validate_downgrade(engine.latest(), validated),
              action == "ENABLE" ? errc::downgrade_in_progress : errc::none);
    EXPECT_EQ(validated.version(), action == "ENABLE" ? "" : applied.version());
  }
}

} // namespace troupe::apply::cluster_record_tests
