troupe_library(troupe_apply ACTORS SOURCES *.cpp LINKS troupe_raft troupe_read troupe_storage_host)
