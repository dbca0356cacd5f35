add_executable(edge_echo_server echo_server.cpp)
troupe_test_code(edge_echo_server ACTORS)
target_link_libraries(edge_echo_server PRIVATE troupe_edge)

add_library(edge_peer STATIC grpc_peer.cpp)
troupe_test_code(edge_peer)
target_link_libraries(edge_peer PUBLIC troupe_edge_connection)

troupe_test(edge_connection_test
  SOURCES grpc_call_test.cpp http1_test.cpp http1_stream_test.cpp grpc_wire_test.cpp client_log_test.cpp
    http1_tolerance_test.cpp
  ALONE connection_limits_test.cpp connection_time_test.cpp connection_abuse_test.cpp output_budget_test.cpp
    http2_plain_http_test.cpp transport_test.cpp
  LINKS edge_peer)

troupe_test(edge_broker_test ACTORS
  SOURCES descriptor_limit_test.cpp edge_broker_test.cpp edge_http_test.cpp
  LINKS troupe_edge edge_peer)

troupe_test(edge_tls_test SOURCES tls_handshakes_test.cpp LINKS troupe_edge_tls peer_stand_in)

troupe_python_test(edge_clients_test SCRIPT clients_test.py ARGUMENTS $<TARGET_FILE:edge_echo_server> SERIAL)
troupe_python_test(edge_client_log SCRIPT client_log_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
troupe_python_test(edge_http2 SCRIPT http2_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
foreach(topic listeners reflection tls_advisories tls_certificates tls_clients typed_http)
  troupe_python_test(edge_${topic} SCRIPT ${topic}_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
endforeach()
