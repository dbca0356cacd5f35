troupe_library(troupe_snapshot ACTORS QUICK SOURCES *.cpp LINKS troupe_runtime troupe_storage)
