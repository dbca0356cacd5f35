# Whole clusters in simulation; 'troupe-lab run' takes more seeds.
troupe_test(simulation_test
  SOURCES fault_script_test.cpp permission_oracle_test.cpp run_timeline_test.cpp second_bootstrap_test.cpp
    simulation_test.cpp
  LINKS troupe_sim
  ISOLATED LONG_CASES *many_seeds*_from_??? COST 15)
troupe_test(planted_bugs_test SOURCES planted_bugs_test.cpp LINKS troupe_sim ISOLATED)
# A hundred thousand seeds: an hour of two processors, more or less.
troupe_test(simulation_long_test
  SOURCES simulation_long_test.cpp
  LINKS troupe_lab_parts TIMEOUT 14400 LABELS long ISOLATED)
