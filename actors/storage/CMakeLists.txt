troupe_library(troupe_storage_host ACTORS SOURCES *.cpp LINKS troupe_auth troupe_storage)
