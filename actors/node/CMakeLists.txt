# What a data directory is, and how a backup becomes one; no CAF, for programs beside the node.
troupe_library(data_directory COLD
  SOURCES data_directory.cpp etcd_files.cpp identity.cpp log_directory.cpp restored_directory.cpp
  LINKS log storage_backup storage_log messages_membership OpenSSL::Crypto)

troupe_library(peer_url_matcher COLD SOURCES peer_url_matcher.cpp LINKS log peer_door)

troupe_library(node_setup COLD SOURCES config_check.cpp self_signed.cpp LINKS data_directory messages_proto tls)

troupe_library(node ACTORS COLD
  SOURCES bootstrap_id_file.cpp client_port.cpp core_actors.cpp core_settings.cpp installation.cpp joining.cpp
    known_members.cpp node.cpp node_parts.cpp opened_data.cpp peering.cpp supervisor.cpp ticker.cpp
  ALONE quarantine.cpp
  LINKS data_directory log node_setup peer peer_url_matcher port_system raft storage_host apply compare lease_manager peer_metrics read recipe service snapshot watch_hub watch_remote watch_session http_pages messages_membership gateway edge metrics)

# For programs that launch nodes. Messages are freed by other threads than made them, which is what glibc's arenas are
# worst at: one event to 10,000 watchers costs 1.2 us CPU each instead of 3.3, a put 9.4 us instead of 10.6.
add_library(node_allocator INTERFACE)
if(NOT TROUPE_SANITIZE)
  target_link_options(node_allocator INTERFACE -Wl,--no-as-needed)
  target_link_libraries(node_allocator INTERFACE PkgConfig::jemalloc)
endif()
