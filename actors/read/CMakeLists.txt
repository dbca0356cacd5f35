troupe_library(read ACTORS
  SOURCES hash_queue.cpp read_auth.cpp read_core.cpp read_leases.cpp reader.cpp
  LINKS answer_router auth_audit backup_stream failure kv_apply lease_permissions log range_query slow_request_log
    storage_auth storage_mvcc messages_caf messages_proto)
