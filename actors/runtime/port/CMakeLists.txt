# What the ports of a member have in common. `port_socket` is about sockets and knows nothing of actors.
troupe_library(port_socket SOURCES tcp_socket.cpp unix_socket.cpp)
troupe_library(port_system LINKS CAF::io messages_caf)
troupe_library(port_output SOURCES output_budget.cpp)
