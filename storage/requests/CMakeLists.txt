# What client requests mean: parsing, validation and execution against the store. Used by the service, the readers and
# the apply path.

# Bytes to requests, and what a request alone says; pure.
troupe_library(troupe_kv_checks
  SOURCES key_cover.cpp kv_checks.cpp request_parser.cpp
  LINKS troupe_messages troupe_messages_proto)

# Ranges and listings over a source; pure.
troupe_library(troupe_range_query
  SOURCES list_query.cpp range_encoder.cpp range_query.cpp range_stream.cpp
  LINKS troupe_storage_auth troupe_storage_mvcc troupe_messages troupe_messages_proto)

# What a request of the log does to the store; pure.
troupe_library(troupe_kv_apply
  SOURCES alarms.cpp downgrade.cpp kv_apply.cpp lease_apply.cpp membership.cpp op_counts.cpp txn_measure.cpp
    txn_plan.cpp
  LINKS troupe_kv_checks troupe_range_query troupe_storage_mvcc troupe_messages troupe_messages_membership
    troupe_messages_proto)

# A backup as an answer; pure.
troupe_library(troupe_backup_stream SOURCES backup_stream.cpp LINKS troupe_storage_backup troupe_messages
  troupe_messages_proto)
