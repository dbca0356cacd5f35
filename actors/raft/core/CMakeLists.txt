# Pure: links neither CAF nor RocksDB.
troupe_library(troupe_raft_core
  SOURCES candidate_core.cpp config_change.cpp follower_core.cpp following_core.cpp invariants.cpp leader_core.cpp
    leader_members.cpp learner_core.cpp log_view.cpp output.cpp pre_candidate_core.cpp
    progress.cpp quorum.cpp replica.cpp role_core.cpp term_rules.cpp
  LINKS troupe_messages troupe_messages_membership)
# A whole-state check after each step; it walks the log, which is too slow for the debug builds of other projects.
if(PROJECT_IS_TOP_LEVEL)
  target_compile_definitions(troupe_raft_core PUBLIC $<BUILD_INTERFACE:$<$<CONFIG:Debug>:TROUPE_CHECK_EACH_STEP>>)
endif()
