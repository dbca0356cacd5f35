troupe_test(cluster_test SOURCES cluster_test.cpp embedded_client_test.cpp LINKS troupe_cluster ISOLATED WAITS)
