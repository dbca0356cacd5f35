troupe_test(mesh_test ACTORS SOURCES *_test.cpp LINKS troupe_node peer_stand_in ISOLATED WAITS)
