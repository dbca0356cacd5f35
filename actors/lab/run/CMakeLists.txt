# Flag parsing, which troupe-lab shares.
troupe_library(troupe_lab_flags COLD SOURCES flag_parser.cpp LINKS troupe_sim_seeds)
target_link_libraries(troupe_lab_flags PRIVATE Boost::program_options)

# experiment::run and experiment::main.
troupe_library(troupe_lab_run ACTORS COLD
  SOURCES campaign.cpp command_line.cpp determinism.cpp failure_context.cpp replay.cpp report.cpp
  LINKS troupe_lab_core troupe_lab_faults troupe_lab_flags troupe_lab_network troupe_sim_seeds troupe_sim_trace)
target_link_libraries(troupe_lab_run PRIVATE Boost::program_options fmt::fmt)
