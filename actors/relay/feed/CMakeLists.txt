# The source of a relay's watch events: upstream watches, the ring, catch-ups and progress.
troupe_library(troupe_relay_feed ACTORS
  SOURCES feed.cpp hub_link.cpp upstream_watch.cpp
  LINKS troupe_client_recipes troupe_failure troupe_log troupe_relay_feed_core troupe_watch_hub)

# Its decisions, without I/O.
troupe_library(troupe_relay_feed_core
  SOURCES catch_up_pool.cpp event_ring.cpp feed_core.cpp prefix_merger.cpp prefix_set.cpp upstream_events.cpp
    upstream_monitor.cpp
  LINKS troupe_messages_proto troupe_status_table troupe_watch_hub_core)
