# One suite for every back end. Without a driver, it runs on a cluster in its own process.
troupe_test_program(client_conformance ACTORS
  SOURCES conformance_*.cpp
  LINKS troupe_cluster GTest::gmock GTest::gtest_main)

set(suite SCRIPT conformance_test.py WAITS COST 20 ARGUMENTS $<TARGET_FILE:client_conformance>)
troupe_python_test(client_conformance_embedded_node ${suite} --members 1)
troupe_python_test(client_conformance_embedded_cluster ${suite})
troupe_python_test(client_conformance_troupe ${suite} --server $<TARGET_FILE:troupe> --secure)
troupe_python_test(client_conformance_etcd ${suite} --server ${ETCD_PROGRAM} --secure)
troupe_python_test(client_conformance_relay ${suite} --server $<TARGET_FILE:troupe> --relay $<TARGET_FILE:troupe>)

troupe_python_test(all_clients SCRIPT all_clients_test.py WAITS COST 10
  ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe-bench> $<TARGET_FILE:client_conformance>)
