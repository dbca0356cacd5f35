# The peer network. `troupe_peer_core` decides and `troupe_peer_door` is about sockets; neither knows of actors.
troupe_library(troupe_peer_core
  SOURCES hello_rules.cpp link_core.cpp
  LINKS troupe_messages)

troupe_library(troupe_peer_door
  SOURCES dialer.cpp endpoint.cpp link_filter.cpp newcomer.cpp acceptor.cpp origin_check.cpp peer_socket.cpp
    resolver.cpp socket.cpp waiting_room.cpp wire.cpp
  LINKS troupe_log troupe_messages troupe_port_socket troupe_tls)

troupe_library(troupe_peer ACTORS
  SOURCES connector.cpp inquiry.cpp peer_link.cpp peer_manager.cpp peer_network.cpp peer_scribe.cpp
    peer_session.cpp peer_system.cpp
  LINKS CAF::io troupe_failure troupe_inlining troupe_messages_caf troupe_messages_membership
    troupe_peer_core troupe_peer_door)
