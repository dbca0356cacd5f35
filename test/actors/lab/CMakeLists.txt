add_subdirectory(core)
add_subdirectory(faults)
add_subdirectory(linearizability)
add_subdirectory(run)
