# Users, roles and permissions: the replicated state, and the checks of requests against it.
troupe_library(storage_auth
  SOURCES auth_commands.cpp auth_queries.cpp auth_state.cpp auth_store.cpp range_set.cpp request_access.cpp
  LINKS storage_mvcc messages messages_proto)
