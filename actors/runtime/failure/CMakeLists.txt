troupe_library(troupe_failure ACTORS SOURCES failure.cpp LINKS troupe_messages_caf)
