troupe_library(troupe_api ACTORS SOURCES *.cpp LINKS troupe_auth troupe_edge troupe_peer troupe_storage)
