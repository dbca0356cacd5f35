troupe_library(storage_host ACTORS
  SOURCES auth_change_log.cpp command_labels.cpp storage_actor.cpp store_actor.cpp store_core.cpp store_keeper.cpp
  LINKS answer_router auth_audit failure kv_apply log slow_request_log storage_auth storage_log storage_mvcc messages_caf
    messages_membership messages_proto)
