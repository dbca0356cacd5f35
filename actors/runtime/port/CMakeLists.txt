# What the ports of a member have in common. `troupe_port_socket` is about sockets and knows nothing of actors.
troupe_library(troupe_port_socket SOURCES tcp_socket.cpp unix_socket.cpp)
troupe_library(troupe_port_system LINKS CAF::io troupe_inlining troupe_messages_caf)
troupe_library(troupe_port_output SOURCES output_budget.cpp)
