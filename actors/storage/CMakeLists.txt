troupe_library(troupe_storage_host ACTORS
  SOURCES auth_change_log.cpp command_labels.cpp storage_actor.cpp store_actor.cpp store_core.cpp store_keeper.cpp
  LINKS troupe_answer_router troupe_auth_audit troupe_failure troupe_kv_apply troupe_log troupe_slow_request_log
    troupe_storage_auth troupe_storage_log troupe_storage_mvcc troupe_storage_v2 troupe_messages_caf
    troupe_messages_membership troupe_messages_proto)
