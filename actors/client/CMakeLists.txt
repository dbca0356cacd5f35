# What the programs and relays use too.
set(public_only api/client_actor.cpp api/connect.cpp api/cache.cpp)
troupe_library(troupe_client_core ACTORS
  SOURCES *.cpp EXCEPT ${public_only} UNITS api ALONE dial/srv_records.cpp
  LINKS troupe_grpc troupe_net)
target_link_libraries(troupe_client_core PRIVATE PkgConfig::troupe_nghttp2)

troupe_library(troupe_client ACTORS COLD SOURCES ${public_only} LINKS troupe_client_core)
