troupe_library(troupe_scheduler ACTORS SOURCES *.cpp LINKS troupe_runtime CAF::io)
