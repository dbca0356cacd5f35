# Calls from clients in the node's process. The channel implements the client's interfaces, and links none of its code.
troupe_library(troupe_embedded SOURCES embedded/*.cpp LINKS troupe_api)

# troupectl links the units `data` and `joining` without the actors.
troupe_library(troupe_node_core ACTORS QUICK
  SOURCES config/*.cpp data/*.cpp joining/*.cpp wiring/*.cpp witness/*.cpp EXCEPT wiring/embedded_client.cpp
    UNITS data joining witness ALONE data/quarantine.cpp
  LINKS troupe_api_adapters troupe_apply troupe_diagnostics troupe_embedded troupe_snapshot troupe_watch)
target_link_libraries(troupe_node_core PRIVATE troupe_client_transport)

# `node::connect`, which the program `troupe` does not need.
troupe_library(troupe_node_client COLD SOURCES wiring/embedded_client.cpp LINKS troupe_client troupe_node_core)

# For programs that launch nodes. Messages are freed by other threads than made them, which is what glibc's arenas are
# worst at: one event to 10,000 watchers costs 1.2 us CPU each instead of 3.3, a put 9.4 us instead of 10.6.
add_library(troupe_node_allocator INTERFACE)
if(NOT TROUPE_SANITIZE)
  target_link_options(troupe_node_allocator INTERFACE -Wl,--no-as-needed)
  target_link_libraries(troupe_node_allocator INTERFACE PkgConfig::troupe_jemalloc)
endif()
