troupe_test(client_recipes_test
  SOURCES cluster_observer_test.cpp lease_keeper_test.cpp range_pager_test.cpp resumable_watch_test.cpp
    wait_queue_test.cpp
  LINKS troupe_client_recipes)
