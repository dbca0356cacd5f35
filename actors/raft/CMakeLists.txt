add_subdirectory(core)

troupe_library(troupe_raft ACTORS
  SOURCES candidate.cpp follower.cpp leader.cpp learner.cpp member.cpp pre_candidate.cpp reporter.cpp role_host.cpp
  LINKS troupe_raft_core troupe_failure fmt::fmt troupe_log troupe_messages_caf)
