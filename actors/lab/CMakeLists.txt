add_subdirectory(core)
add_subdirectory(linearizability)

# The public target of the protocol lab.
troupe_library(troupe_lab LINKS troupe_lab_core troupe_lab_linearizability)
