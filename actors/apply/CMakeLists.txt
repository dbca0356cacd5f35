troupe_library(troupe_apply ACTORS
  SOURCES applier.cpp apply_core.cpp auto_compaction.cpp feature_tracker.cpp membership_log.cpp
    pending_calls.cpp space_guard.cpp
  LINKS troupe_answer_router troupe_failure troupe_kv_apply troupe_log troupe_storage_host troupe_storage_mvcc
    troupe_messages_caf
    troupe_messages_membership troupe_messages_proto)

add_subdirectory(compare)
