troupe_library(troupe_auth ACTORS SOURCES *.cpp LINKS troupe_admission troupe_net)
target_link_libraries(troupe_auth PRIVATE PkgConfig::troupe_xcrypt)
