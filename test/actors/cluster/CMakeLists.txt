troupe_test(cluster_test ACTORS SOURCES *_test.cpp LINKS troupe_node ISOLATED WAITS LONG_CASES embedding.long_*)
