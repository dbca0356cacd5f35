troupe_library(troupe_cluster COLD SOURCES *.cpp LINKS troupe_node_client)
