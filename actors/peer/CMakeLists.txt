troupe_library(troupe_peer ACTORS SOURCES *.cpp LINKS troupe_compression troupe_net)
