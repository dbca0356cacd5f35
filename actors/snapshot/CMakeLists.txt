troupe_library(troupe_snapshot ACTORS COLD SOURCES *.cpp LINKS troupe_runtime troupe_storage)
