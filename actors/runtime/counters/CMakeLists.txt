# The counters of a node. Code that only counts includes the headers and needs no library.
troupe_library(troupe_counters SOURCES measured_storage.cpp LINKS troupe_messages)
