troupe_library(troupe_auth ACTORS SOURCES *.cpp LINKS troupe_runtime)
target_link_libraries(troupe_auth PRIVATE PkgConfig::troupe_xcrypt)
