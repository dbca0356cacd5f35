# Users, roles and permissions: the replicated state, and the checks of requests against it.
troupe_library(troupe_storage_auth
  SOURCES auth_commands.cpp auth_queries.cpp auth_state.cpp auth_store.cpp range_set.cpp request_access.cpp
  LINKS troupe_storage_mvcc troupe_messages troupe_messages_proto)
