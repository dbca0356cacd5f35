troupe_test(api_test ACTORS
  SOURCES *_test.cpp UNITS service ALONE service/request_parser_test.cpp
  LINKS edge_peer troupe_node_core)

add_subdirectory(gateway)
add_subdirectory(recipe)
add_subdirectory(service)
add_subdirectory(v2)
