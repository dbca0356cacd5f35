# The gRPC code and text of each error. Clients link it too.
troupe_library(troupe_status_table SOURCES status_table.cpp LINKS troupe_messages)

# The client port. `troupe_edge_connection` is what a connection understands, without sockets and actors; `troupe_edge` owns the sockets.
troupe_library(troupe_edge_connection
  SOURCES grpc_wire.cpp gunzip.cpp call_header.cpp field_rules.cpp unsent_messages.cpp
    http2_callbacks.cpp http2_session.cpp http2_answers.cpp http2_timing.cpp byte_queue.cpp http_rules.cpp
    http1_session.cpp connection.cpp http2_budget.cpp eviction.cpp client_log.cpp http2_flow_control.cpp
    http2_plain_http.cpp http_message.cpp http1_parser.cpp request_head.cpp url_path.cpp
  LINKS troupe_log troupe_messages troupe_port_output troupe_status_table PkgConfig::troupe_isal
    PkgConfig::troupe_nghttp2)

troupe_library(troupe_edge_tls SOURCES tls_handshakes.cpp LINKS troupe_peer_door troupe_port_output troupe_tls)

troupe_library(troupe_edge ACTORS
  SOURCES descriptor_limit.cpp hang_up.cpp listener.cpp client_table.cpp client_sockets.cpp edge_rounds.cpp entrance.cpp
    client_doorman.cpp edge_broker.cpp health.cpp reflection.cpp tls_worker.cpp
  LINKS troupe_edge_connection troupe_edge_tls troupe_failure troupe_messages_caf troupe_messages_proto
    troupe_port_socket CAF::io)
