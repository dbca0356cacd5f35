# A user's nodes, their links and timers, and one simulated run of them.
troupe_library(troupe_lab_core ACTORS COLD
  SOURCES builtin_faults.cpp definition.cpp link_table.cpp node.cpp node_runtime.cpp run_log.cpp simulated_node.cpp
    simulation.cpp
  LINKS CAF::core fmt::fmt troupe_sim_disk troupe_sim_stage)
