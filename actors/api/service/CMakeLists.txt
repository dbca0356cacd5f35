troupe_library(troupe_service ACTORS
  SOURCES auth_requests.cpp cluster_calls.cpp early_calls.cpp own_member.cpp parked_writes.cpp read_gate.cpp
    request_judge.cpp rpc_table.cpp service_actor.cpp service_auth.cpp service_core.cpp service_requests.cpp
  LINKS troupe_answer_router troupe_auth_audit troupe_auth_tokens troupe_failure troupe_kv_checks troupe_log
    troupe_messages_caf troupe_messages_membership troupe_messages_proto
    troupe_storage_auth Boost::headers)

# The pages of the client port that are no API; `troupe_page_core` decides, `troupe_http_pages` acts.
troupe_library(troupe_page_core COLD
  SOURCES http_query.cpp page_core.cpp
  LINKS troupe_edge_connection troupe_messages troupe_messages_proto nlohmann_json::nlohmann_json)
troupe_library(troupe_http_pages ACTORS COLD SOURCES http_pages.cpp LINKS troupe_page_core troupe_metrics troupe_failure
  troupe_console troupe_log troupe_messages_caf)
