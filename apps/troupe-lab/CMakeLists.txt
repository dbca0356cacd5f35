# The command line of the cluster simulator, and a real cluster with faults.
# Everything but main() is a library, so that tests reach it.
troupe_library(troupe_lab_parts COLD SOURCES *.cpp EXCEPT main.cpp UNITS cluster
  LINKS troupe_cli troupe_cluster troupe_options troupe_sim)

add_executable(troupe-lab main.cpp)
target_compile_options(troupe-lab PRIVATE ${TROUPE_WARNINGS})
target_link_libraries(troupe-lab PRIVATE troupe_lab_parts)
install(TARGETS troupe-lab)
