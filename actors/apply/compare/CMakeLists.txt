# Whether the members of a cluster hold the same state, and who is wrong if not; pure.
troupe_library(troupe_comparison_core SOURCES comparison_core.cpp LINKS troupe_raft_core troupe_messages
  troupe_messages_membership)

troupe_library(troupe_compare ACTORS COLD
  SOURCES comparer.cpp
  LINKS troupe_comparison_core troupe_apply troupe_failure troupe_log troupe_read troupe_messages_caf
    troupe_messages_proto)
