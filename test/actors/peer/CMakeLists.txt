# Members that have a peer network and no Raft, and certificates that are made for a test.
add_library(peer_stand_in STATIC certificates.cpp member_stand_in.cpp raw_client.cpp)
troupe_test_code(peer_stand_in ACTORS)
target_link_libraries(peer_stand_in PUBLIC troupe_peer)

troupe_test(peer_test ACTORS
  SOURCES peer_actors_test.cpp peer_certificates_test.cpp peer_core_test.cpp peer_door_test.cpp
    peer_network_test.cpp unknown_message_test.cpp inquiry_test.cpp
  LINKS troupe_peer troupe_peer_metrics peer_stand_in ISOLATED WAITS)

add_executable(peer_child peer_child.cpp)
troupe_test_code(peer_child ACTORS)
target_link_libraries(peer_child PRIVATE peer_stand_in)

troupe_test(peer_process_test ACTORS
  SOURCES peer_process_test.cpp
  LINKS troupe_peer peer_stand_in ISOLATED WAITS LABELS process)
target_compile_definitions(peer_process_test PRIVATE PEER_CHILD="$<TARGET_FILE:peer_child>")
add_dependencies(peer_process_test peer_child)
