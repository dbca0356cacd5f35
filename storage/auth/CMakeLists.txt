# Users, roles and permissions: the replicated state, and the checks of requests against it.
troupe_library(storage_auth
  SOURCES auth_state.cpp range_set.cpp request_access.cpp
  LINKS storage_mvcc messages messages_proto)
