troupe_library(troupe_relay ACTORS QUICK SOURCES *.cpp LINKS troupe_node_core troupe_client_transport)
