# Calls from clients in the node's process. The channel implements the client's interfaces, and links none of its code.
troupe_library(troupe_embedded
  SOURCES call.cpp channel.cpp edge.cpp port.cpp session.cpp stream_call.cpp
  LINKS troupe_edge troupe_edge_connection troupe_messages troupe_port_output)
