troupe_test(storage_actor_test ACTORS SOURCES storage_actor_test.cpp LINKS troupe_storage_host troupe_raft
  troupe_sim_disk)
