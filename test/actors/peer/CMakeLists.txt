# Members that have a peer network and no Raft, and certificates that are made for a test.
add_library(peer_stand_in STATIC certificates.cpp member_stand_in.cpp raw_client.cpp)
troupe_test_code(peer_stand_in ACTORS)
target_link_libraries(peer_stand_in PUBLIC troupe_peer)

troupe_test_program(peer_child ACTORS SOURCES peer_child.cpp LINKS peer_stand_in)

troupe_test(peer_test ACTORS SOURCES *_test.cpp EXCEPT peer_process_test.cpp LINKS peer_stand_in troupe_diagnostics
  ISOLATED WAITS)
troupe_test(peer_process_test ACTORS SOURCES peer_process_test.cpp LINKS peer_stand_in ISOLATED WAITS LABELS process)
target_compile_definitions(peer_process_test PRIVATE PEER_CHILD="$<TARGET_FILE:peer_child>")
add_dependencies(peer_process_test peer_child)
