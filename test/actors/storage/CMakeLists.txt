troupe_test(storage_actor_test ACTORS SOURCES *_test.cpp LINKS troupe_raft troupe_sim_core troupe_storage_host)
