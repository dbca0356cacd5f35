troupe_library(service ACTORS
  SOURCES auth_requests.cpp cluster_calls.cpp early_calls.cpp own_member.cpp parked_writes.cpp read_gate.cpp
    request_judge.cpp rpc_table.cpp service_actor.cpp service_auth.cpp service_core.cpp service_requests.cpp
  LINKS answer_router auth_audit auth_tokens failure kv_checks log messages_caf messages_membership messages_proto
    storage_auth Boost::headers)

# The pages of the client port that are no API; `page_core` decides, `http_pages` acts.
troupe_library(page_core COLD
  SOURCES http_query.cpp page_core.cpp
  LINKS edge_connection messages messages_proto nlohmann_json::nlohmann_json)
troupe_library(http_pages ACTORS COLD SOURCES http_pages.cpp LINKS page_core metrics failure log messages_caf)
