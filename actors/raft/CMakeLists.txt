add_subdirectory(core)

troupe_library(troupe_raft ACTORS
  SOURCES member.cpp reporter.cpp role_host.cpp
  LINKS troupe_raft_core troupe_failure fmt::fmt troupe_log troupe_messages_caf)
