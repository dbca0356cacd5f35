troupe_test(mesh_test ACTORS SOURCES *.cpp ALONE other_version.cpp LINKS troupe_node peer_stand_in ISOLATED WAITS)
