# troupectl reads the keys too.
set(keys directory.cpp shard_plan.cpp)
troupe_library(troupe_mesh_keys COLD SOURCES ${keys} LINKS troupe_client_core)
target_link_libraries(troupe_mesh_keys PRIVATE PkgConfig::troupe_xxhash)

troupe_library(troupe_mesh ACTORS COLD SOURCES *.cpp EXCEPT ${keys} LINKS troupe_mesh_keys troupe_client troupe_peer)
target_link_libraries(troupe_mesh PRIVATE PkgConfig::troupe_xxhash)
target_compile_definitions(troupe_mesh PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
