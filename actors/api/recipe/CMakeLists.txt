# Locks and elections, made of the calls that every client has. `troupe_recipe_core` decides, `recipe_service` acts.
troupe_library(troupe_recipe_core
  SOURCES observe_call.cpp plain_call.cpp queue_call.cpp recipe_call.cpp recipe_core.cpp requests.cpp
  LINKS troupe_auth_audit troupe_edge_connection troupe_kv_checks troupe_messages troupe_messages_proto)
troupe_library(troupe_recipe ACTORS COLD SOURCES recipe_service.cpp LINKS troupe_recipe_core troupe_answer_router
  troupe_failure troupe_messages_caf)
