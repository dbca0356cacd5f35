# The general simulator: virtual time, the scheduler, the network, disks and timelines.
troupe_library(troupe_sim_core ACTORS SOURCES chart/*.cpp core/*.cpp LINKS troupe_scheduler troupe_storage)
target_sources(troupe_sim_core PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/chart_assets.cpp)
add_custom_command(OUTPUT chart_assets.cpp
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=chart_assets.cpp -P ${CMAKE_CURRENT_SOURCE_DIR}/chart/embed.cmake
  DEPENDS chart/embed.cmake chart/chart.css chart/page.css chart/page.html chart/page.js VERBATIM)

# Troupe's members on simulated machines.
troupe_library(troupe_sim_cluster ACTORS SOURCES cluster/*.cpp LINKS troupe_node_core troupe_sim_core)

# The checks of what clients saw.
troupe_library(troupe_sim_checks ACTORS SOURCES checks/*.cpp LINKS troupe_runtime troupe_storage)

# The clients and administrators of that cluster.
troupe_library(troupe_sim ACTORS SOURCES scenario/*.cpp LINKS troupe_sim_checks troupe_sim_cluster)

if(TROUPE_SANITIZE MATCHES undefined)
  # CAF's mailbox, looked into from here, takes its end for a message before it compares the two.
  set_source_files_properties(cluster/cluster_checks.cpp PROPERTIES COMPILE_OPTIONS -fno-sanitize=vptr)
endif()
