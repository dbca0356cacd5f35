add_subdirectory(embedded)

# What a data directory is, and how a backup becomes one; no CAF, for programs beside the node.
troupe_library(troupe_data_directory COLD
  SOURCES data/data_directory.cpp data/etcd_files.cpp data/identity.cpp data/log_directory.cpp data/restored_directory.cpp
  LINKS troupe_log troupe_resources troupe_storage_etcd troupe_storage_log troupe_messages_membership OpenSSL::Crypto)

troupe_library(troupe_peer_url_matcher COLD SOURCES joining/peer_url_matcher.cpp LINKS troupe_log troupe_peer_door)

troupe_library(troupe_node_setup COLD SOURCES config/config_check.cpp config/console_listeners.cpp config/self_signed.cpp
  LINKS troupe_data_directory troupe_messages_proto troupe_peer_door troupe_tls)

troupe_library(troupe_node_core ACTORS COLD
  SOURCES data/bootstrap_id_file.cpp wiring/client_port.cpp wiring/core_actors.cpp wiring/core_settings.cpp wiring/embedded_edge.cpp
    data/installation.cpp joining/joining.cpp data/known_members.cpp wiring/node.cpp wiring/node_parts.cpp data/opened_data.cpp wiring/peering.cpp wiring/supervisor.cpp
    wiring/ticker.cpp wiring/v2_handler.cpp
  ALONE data/quarantine.cpp
  LINKS troupe_data_directory troupe_log troupe_node_setup troupe_peer troupe_peer_url_matcher troupe_port_system
    troupe_raft troupe_storage_host troupe_apply troupe_compare troupe_lease_manager troupe_peer_metrics troupe_read
    troupe_recipe troupe_resources troupe_service troupe_snapshot troupe_watch_hub troupe_watch_remote troupe_watch_session
    troupe_http_pages troupe_messages_membership troupe_gateway troupe_edge troupe_embedded troupe_metrics troupe_v2_http)

# `node::connect`. It is a library of its own because the client links gRPC.
troupe_library(troupe_node_client COLD SOURCES wiring/embedded_client.cpp LINKS troupe_client troupe_node_core)

# For programs that launch nodes. Messages are freed by other threads than made them, which is what glibc's arenas are
# worst at: one event to 10,000 watchers costs 1.2 us CPU each instead of 3.3, a put 9.4 us instead of 10.6.
add_library(troupe_node_allocator INTERFACE)
if(NOT TROUPE_SANITIZE)
  target_link_options(troupe_node_allocator INTERFACE -Wl,--no-as-needed)
  target_link_libraries(troupe_node_allocator INTERFACE PkgConfig::troupe_jemalloc)
endif()
