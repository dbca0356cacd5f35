troupe_test(api_test ACTORS
  SOURCES *_test.cpp UNITS edge service
    ALONE edge/connection_abuse_test.cpp edge/connection_limits_test.cpp edge/connection_time_test.cpp
      edge/http2_plain_http_test.cpp edge/output_budget_test.cpp edge/transport_test.cpp service/page_core_test.cpp
      service/request_parser_test.cpp
  LINKS edge_peer peer_stand_in troupe_node_core)

add_subdirectory(edge)
add_subdirectory(gateway)
add_subdirectory(recipe)
add_subdirectory(service)
add_subdirectory(v2)
