troupe_library(troupe_admission SOURCES *.cpp LINKS troupe_messages)
