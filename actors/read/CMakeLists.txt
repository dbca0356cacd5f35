troupe_library(troupe_read ACTORS
  SOURCES hash_queue.cpp read_auth.cpp read_core.cpp read_leases.cpp read_list.cpp read_v2.cpp reader.cpp
  LINKS troupe_answer_router troupe_auth_audit troupe_backup_stream troupe_failure troupe_kv_apply
    troupe_lease_permissions troupe_log troupe_range_query troupe_slow_request_log
    troupe_storage_auth troupe_storage_mvcc troupe_storage_v2 troupe_messages_caf troupe_messages_proto)
