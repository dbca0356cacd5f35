troupe_library(troupe_mesh ACTORS COLD SOURCES *.cpp LINKS troupe_client troupe_peer)
target_link_libraries(troupe_mesh PRIVATE PkgConfig::troupe_xxhash)
