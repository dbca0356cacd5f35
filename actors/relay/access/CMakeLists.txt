# Authorizes a relay's watches upstream, with their callers' tokens.
troupe_library(troupe_relay_access
  SOURCES access_checks.cpp access_core.cpp check_call.cpp checked_ranges.cpp upstream_authority.cpp
  LINKS troupe_client_transport troupe_log troupe_messages troupe_status_table troupe_storage_mvcc)
