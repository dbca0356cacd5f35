troupe_test(client_api_test SOURCES lease_holder_test.cpp update_feed_test.cpp LINKS troupe_client_core)

# One suite for every back end. Without a driver, it runs on a cluster in its own process.
add_executable(client_conformance conformance_blocking.cpp conformance_actors.cpp conformance_coordination.cpp
  conformance_servers.cpp)
troupe_test_code(client_conformance ACTORS)
target_link_libraries(client_conformance PRIVATE troupe_client troupe_cluster troupe_host_log GTest::gmock GTest::gtest_main)

set(suite SCRIPT conformance_test.py WAITS COST 20 ARGUMENTS $<TARGET_FILE:client_conformance>)
troupe_python_test(client_conformance_embedded_node ${suite} --members 1)
troupe_python_test(client_conformance_embedded_cluster ${suite})
troupe_python_test(client_conformance_troupe ${suite} --server $<TARGET_FILE:troupe> --secure)
troupe_python_test(client_conformance_etcd ${suite} --server ${ETCD_PROGRAM} --secure)
troupe_python_test(client_conformance_relay ${suite} --server $<TARGET_FILE:troupe> --relay $<TARGET_FILE:troupe>)
