troupe_library(troupe_client_recipes
  SOURCES cluster_observer.cpp lease_keeper.cpp range_pager.cpp resumable_watch.cpp wait_queue.cpp
  LINKS troupe_client_transport)
