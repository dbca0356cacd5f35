troupe_test(lab_linearizability_test ACTORS
  SOURCES linearizability_test.cpp simulated_history_test.cpp
  LINKS troupe_lab_core troupe_lab_linearizability)
