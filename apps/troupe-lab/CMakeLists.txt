# The command line of the cluster simulator. Everything but main() is a library, so that tests reach it.
troupe_library(troupe_lab_parts COLD
  SOURCES campaign.cpp settings.cpp
  LINKS troupe_lab_flags troupe_sim troupe_sim_seeds)
target_link_libraries(troupe_lab_parts PRIVATE Boost::program_options fmt::fmt)

add_executable(troupe-lab main.cpp)
target_compile_options(troupe-lab PRIVATE ${TROUPE_WARNINGS})
target_link_libraries(troupe-lab PRIVATE troupe_lab_parts)
install(TARGETS troupe-lab)
