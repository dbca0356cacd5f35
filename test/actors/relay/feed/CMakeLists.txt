troupe_test(relay_feed_test ACTORS
  SOURCES catch_up_pool_test.cpp event_ring_test.cpp feed_core_test.cpp feed_test.cpp upstream_monitor_test.cpp
  LINKS troupe_relay_feed troupe_watch_session)
