# Locks and elections, made of the calls that every client has. `recipe_core` decides, `recipe_service` acts.
troupe_library(recipe_core
  SOURCES observe_call.cpp plain_call.cpp queue_call.cpp recipe_call.cpp recipe_core.cpp requests.cpp
  LINKS auth_audit edge_connection kv_checks messages messages_proto)
troupe_library(recipe ACTORS COLD SOURCES recipe_service.cpp LINKS recipe_core answer_router failure messages_caf)
