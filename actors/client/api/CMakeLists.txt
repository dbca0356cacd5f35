# The public client API. `troupe_client_core` works on any back end and uses neither gRPC nor CAF.
troupe_library(troupe_client_core COLD
  SOURCES client.cpp client_runtime.cpp errors.cpp held_lease.cpp kv.cpp lease_holder.cpp proto_mapping.cpp requests.cpp
    update_feed.cpp update_slot.cpp
  LINKS troupe_client_recipes)

troupe_library(troupe_client ACTORS COLD
  SOURCES client_actor.cpp
  ALONE connect.cpp
  LINKS troupe_client_core troupe_client_grpc CAF::core)
