# The rules, on values.
troupe_test(raft_core_test
  SOURCES candidate_core_test.cpp carrier_test.cpp config_change_test.cpp follower_core_test.cpp following_core_test.cpp
    lead_lease_test.cpp leader_catch_up_test.cpp leader_core_test.cpp leader_transfer_test.cpp membership_test.cpp
    parts_test.cpp pre_candidate_core_test.cpp
  ALONE leader_members_test.cpp
  LINKS troupe_raft_core troupe_messages_membership)

# Whole clusters of cores: seeds, faults and an oracle.
troupe_test(raft_cluster_test OPTIMIZED
  SOURCES core_cluster.cpp core_cluster_test.cpp oracle.cpp
  LINKS troupe_raft_core)

# Recorded dialogues; TROUPE_REWRITE_SCRIPTS=1 records them anew.
troupe_test(raft_dialogue_test SOURCES core_cluster.cpp dialogue.cpp dialogue_test.cpp LINKS troupe_raft_core)
target_compile_definitions(raft_dialogue_test PRIVATE
  RAFT_SCRIPTS="${CMAKE_CURRENT_SOURCE_DIR}/../../scripts/raft")

# The actors, under the test scheduler.
troupe_test(raft_actors_test ACTORS
  SOURCES member_test.cpp message_test.cpp
  ALONE role_swap_test.cpp
  LINKS troupe_raft)
