# The client port. `edge_connection` is what a connection understands, without sockets and actors; `edge` owns the sockets.
troupe_library(edge_connection
  SOURCES status_table.cpp grpc_wire.cpp gunzip.cpp call_header.cpp field_rules.cpp unsent_messages.cpp
    http2_callbacks.cpp http2_session.cpp http2_answers.cpp http2_timing.cpp byte_queue.cpp http_rules.cpp
    http1_session.cpp connection.cpp http2_budget.cpp eviction.cpp client_log.cpp http2_flow_control.cpp
    http2_plain_http.cpp http_message.cpp
  LINKS log messages port_output PkgConfig::isal PkgConfig::nghttp2)

troupe_library(edge_tls SOURCES tls_handshakes.cpp LINKS peer_door port_output tls)

troupe_library(edge ACTORS
  SOURCES descriptor_limit.cpp hang_up.cpp listener.cpp client_table.cpp client_sockets.cpp edge_rounds.cpp entrance.cpp
    edge_broker.cpp health.cpp tls_worker.cpp
  LINKS edge_connection edge_tls failure messages_caf messages_proto port_socket CAF::io)
