# A user's nodes, their links and timers, and one simulated run of them.
troupe_library(troupe_lab_core ACTORS COLD
  SOURCES builtin_faults.cpp definition.cpp link_table.cpp node.cpp node_runtime.cpp run_log.cpp simulated_node.cpp
    simulation.cpp
  LINKS CAF::core fmt::fmt troupe_sim_disk troupe_sim_stage)

if(TROUPE_SANITIZE MATCHES undefined)
  # CAF's inline mailbox code downcasts the sentinel of an empty queue.
  set_source_files_properties(simulation.cpp PROPERTIES COMPILE_OPTIONS -fno-sanitize=vptr)
endif()
