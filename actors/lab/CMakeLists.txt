# Only the unit `store` needs a Troupe cluster, so other protocols do not load RocksDB.
troupe_library(troupe_lab ACTORS COLD
  SOURCES *.cpp UNITS store
  LINKS troupe_cli troupe_mesh troupe_sim_cluster)

if(TROUPE_SANITIZE MATCHES undefined)
  # CAF's inline mailbox code downcasts the sentinel of an empty queue.
  set_source_files_properties(core/simulation.cpp PROPERTIES COMPILE_OPTIONS -fno-sanitize=vptr)
endif()
