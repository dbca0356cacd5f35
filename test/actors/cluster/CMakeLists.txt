troupe_test(cluster_test SOURCES *_test.cpp LINKS troupe_cluster ISOLATED WAITS)
