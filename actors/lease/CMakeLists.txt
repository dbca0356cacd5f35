troupe_library(troupe_lease ACTORS SOURCES *.cpp LINKS troupe_auth troupe_storage)
