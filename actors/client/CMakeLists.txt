troupe_library(troupe_client_transport
  SOURCES api/kv.cpp dial/*.cpp recipes/*.cpp transport/*.cpp wire/*.cpp ALONE dial/srv_records.cpp
  LINKS troupe_grpc troupe_net)
target_link_libraries(troupe_client_transport PRIVATE PkgConfig::troupe_nghttp2)

# The part of the API that the programs use too.
set(public_only api/client_actor.cpp api/connect.cpp api/cache.cpp api/cache_notifier.cpp)
troupe_library(troupe_client_core QUICK SOURCES api/*.cpp EXCEPT api/kv.cpp ${public_only} LINKS troupe_client_transport)

troupe_library(troupe_client ACTORS COLD SOURCES ${public_only} LINKS troupe_client_core)
