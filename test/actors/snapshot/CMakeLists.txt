troupe_test(snapshot_test ACTORS SOURCES *_test.cpp ALONE snapshot_core_test.cpp LINKS troupe_sim_core troupe_snapshot)
