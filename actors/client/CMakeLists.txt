# What the programs and relays use too.
set(public_only api/client_actor.cpp api/connect.cpp)
troupe_library(troupe_client_core
  SOURCES *.cpp EXCEPT ${public_only} UNITS api ALONE dial/search_domain.cpp dial/srv_records.cpp
  LINKS troupe_runtime troupe_status_table resolv)
target_link_libraries(troupe_client_core PRIVATE PkgConfig::troupe_grpc++)

troupe_library(troupe_client ACTORS COLD SOURCES ${public_only} LINKS troupe_client_core)
