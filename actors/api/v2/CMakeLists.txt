# The HTTP side of the v2 API; `troupe_v2_http_core` decides, `troupe_v2_http` acts.
troupe_library(troupe_v2_http_core
  SOURCES cluster_pages.cpp event_throttle.cpp handler_core.cpp json_text.cpp keys_form.cpp read_throttle.cpp
    responses.cpp routes.cpp token_cache.cpp url.cpp wait_table.cpp waiter_core.cpp
  LINKS troupe_auth_audit troupe_auth_tokens troupe_edge_connection troupe_log troupe_messages_membership
    troupe_messages_proto troupe_storage_auth fmt::fmt nlohmann_json::nlohmann_json)
troupe_library(troupe_v2_http ACTORS SOURCES handler_actor.cpp waiter_actor.cpp
  LINKS troupe_failure troupe_messages_caf troupe_v2_http_core)
