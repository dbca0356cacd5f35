troupe_library(troupe_lease_permissions SOURCES lease_permissions.cpp LINKS troupe_storage_auth)

# When leases end; pure.
troupe_library(troupe_lease_core
  SOURCES lease_calls.cpp lease_core.cpp lease_desk.cpp read_barrier.cpp renewal_checks.cpp
  LINKS troupe_kv_checks troupe_lease_permissions troupe_messages troupe_messages_proto)

# From the store's records.
troupe_library(troupe_load_leases SOURCES load_leases.cpp LINKS troupe_lease_core troupe_storage_mvcc)

troupe_library(troupe_lease_manager ACTORS COLD
  SOURCES lease_manager.cpp
  LINKS troupe_load_leases troupe_answer_router troupe_auth_audit troupe_failure troupe_log troupe_storage_mvcc
    troupe_messages_caf)
