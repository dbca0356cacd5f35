troupe_library(troupe_relay ACTORS SOURCES *.cpp LINKS troupe_node_core troupe_client_core)
