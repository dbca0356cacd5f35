troupe_test_program(edge_echo_server ACTORS SOURCES echo_server.cpp LINKS troupe_api)

add_library(edge_peer STATIC grpc_peer.cpp)
troupe_test_code(edge_peer)
target_link_libraries(edge_peer PUBLIC troupe_api)

troupe_test(edge_test ACTORS
  SOURCES *_test.cpp
    ALONE connection_abuse_test.cpp connection_limits_test.cpp connection_time_test.cpp http2_plain_http_test.cpp
      output_budget_test.cpp transport_test.cpp
  LINKS edge_peer peer_stand_in)

troupe_python_test(edge_clients_test SCRIPT clients_test.py ARGUMENTS $<TARGET_FILE:edge_echo_server> SERIAL)
troupe_python_test(edge_client_log SCRIPT client_log_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
troupe_python_test(edge_crowd SCRIPT crowd_test.py ARGUMENTS $<TARGET_FILE:troupe>)
troupe_python_test(edge_http2 SCRIPT http2_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
foreach(topic bad_clients http2_tolerance listeners reflection tls_advisories tls_certificates tls_clients typed_http)
  troupe_python_test(edge_${topic} SCRIPT ${topic}_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
endforeach()
troupe_python_test(edge_request_safety SCRIPT request_safety_test.py ARGUMENTS $<TARGET_FILE:troupe> LABELS long)
