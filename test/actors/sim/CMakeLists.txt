troupe_test(simulated_disk_test SOURCES simulated_disk_test.cpp LINKS troupe_sim_disk)
troupe_test(watch_validator_test SOURCES watch_validator_test.cpp LINKS troupe_watch_validator)
troupe_test(history_check_test
  SOURCES history_builder.cpp history_test.cpp lease_check_test.cpp linearizability_test.cpp
  LINKS troupe_history_check COST 15)
troupe_test(timeline_test SOURCES timeline_test.cpp LINKS troupe_sim_trace expat)
