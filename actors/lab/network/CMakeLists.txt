troupe_library(troupe_lab_network ACTORS COLD
  SOURCES addresses.cpp event_log.cpp gateway.cpp node_scheduler.cpp peer_connection.cpp process_host.cpp serve.cpp
  LINKS CAF::io fmt::fmt troupe_lab_core troupe_port_socket troupe_storage_log)
