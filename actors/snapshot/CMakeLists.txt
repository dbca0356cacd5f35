# A whole state on its way from a leader to a member that lags too far behind; pure.
troupe_library(troupe_snapshot_core
  SOURCES receiver_core.cpp sender_core.cpp
  LINKS troupe_storage_log troupe_messages)

troupe_library(troupe_snapshot ACTORS COLD
  SOURCES receiver.cpp sender.cpp
  LINKS troupe_snapshot_core troupe_failure troupe_log troupe_messages_caf troupe_storage_mvcc)
