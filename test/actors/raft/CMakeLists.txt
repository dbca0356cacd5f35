troupe_test(raft_test ACTORS
  SOURCES *_test.cpp core_cluster.cpp dialogue.cpp EXCEPT core_cluster_test.cpp
    ALONE leader_duties_test.cpp leader_members_test.cpp member_test.cpp role_swap_test.cpp
  LINKS troupe_raft)
target_compile_definitions(raft_test PRIVATE RAFT_SCRIPTS="${PROJECT_SOURCE_DIR}/test/scripts/raft")

# Whole clusters of cores: seeds, faults and an oracle.
troupe_test(raft_cluster_test OPTIMIZED SOURCES core_cluster.cpp core_cluster_test.cpp oracle.cpp LINKS troupe_raft)
