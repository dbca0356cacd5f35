add_subdirectory(core)
add_subdirectory(disk)
add_subdirectory(faults)
add_subdirectory(linearizability)
add_subdirectory(network)
add_subdirectory(run)
add_subdirectory(store)

# The public target of the protocol lab.
troupe_library(troupe_lab LINKS troupe_lab_core troupe_lab_disk troupe_lab_faults troupe_lab_linearizability
  troupe_lab_network troupe_lab_run troupe_lab_store)
