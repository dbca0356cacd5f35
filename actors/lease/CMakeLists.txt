troupe_library(lease_permissions SOURCES lease_permissions.cpp LINKS storage_auth)

# When leases end; pure.
troupe_library(lease_core
  SOURCES lease_calls.cpp lease_core.cpp lease_desk.cpp read_barrier.cpp renewal_checks.cpp
  LINKS kv_checks lease_permissions messages messages_proto)

# From the store's records.
troupe_library(load_leases SOURCES load_leases.cpp LINKS lease_core storage_mvcc)

troupe_library(lease_manager ACTORS COLD
  SOURCES lease_manager.cpp
  LINKS load_leases answer_router auth_audit failure log storage_mvcc messages_caf)
