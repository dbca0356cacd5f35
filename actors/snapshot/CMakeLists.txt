troupe_library(troupe_snapshot ACTORS SOURCES *.cpp LINKS troupe_runtime troupe_storage)
