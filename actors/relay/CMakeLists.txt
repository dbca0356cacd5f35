add_subdirectory(access)
add_subdirectory(feed)

# Routes and forwards the calls of a relay's clients, and refuses cycles. It has no actors.
troupe_library(troupe_relay_forwarding
  SOURCES endpoint_channel.cpp endpoint_monitor.cpp forwarded_stream.cpp forwarder.cpp relay_core.cpp relay_path.cpp
  LINKS troupe_client_transport troupe_counters troupe_edge troupe_log fmt::fmt)

troupe_library(troupe_relay ACTORS
  SOURCES local_subscribers.cpp relay.cpp relay_families.cpp relay_parts.cpp relay_service.cpp relay_settings.cpp
  LINKS troupe_client_grpc troupe_node_core troupe_relay_access troupe_relay_feed troupe_relay_forwarding)
