# One suite for every back end. Without a driver, it runs on a cluster in its own process.
troupe_test_program(client_conformance ACTORS
  SOURCES conformance_*.cpp EXCEPT conformance_faults.cpp
  LINKS troupe_cluster GTest::gmock GTest::gtest_main)

set(suite SCRIPT conformance_test.py WAITS COST 20 ARGUMENTS $<TARGET_FILE:client_conformance>)
troupe_python_test(client_conformance_embedded_node ${suite} --members 1)
troupe_python_test(client_conformance_embedded_cluster ${suite})
troupe_python_test(client_conformance_troupe ${suite} --server $<TARGET_FILE:troupe> --secure)
troupe_python_test(client_conformance_etcd ${suite} --server ${ETCD_PROGRAM} --secure)
troupe_python_test(client_conformance_relay ${suite} --server $<TARGET_FILE:troupe> --relay $<TARGET_FILE:troupe>)

# The shared library, with faults that need server processes.
add_executable(client_conformance_shared conformance_async.cpp conformance_faults.cpp conformance_servers.cpp)
set_target_properties(client_conformance_shared PROPERTIES UNITY_BUILD ON)
target_compile_definitions(client_conformance_shared PRIVATE CONFORMANCE_SHARED_CLIENT)
target_compile_options(client_conformance_shared PRIVATE ${TROUPE_WARNINGS} ${TROUPE_TEST_OPTIMIZATION})
target_link_libraries(client_conformance_shared PRIVATE troupe::client_shared GTest::gmock GTest::gtest_main)
set(suite SCRIPT conformance_test.py WAITS COST 30 ARGUMENTS $<TARGET_FILE:client_conformance_shared>)
troupe_python_test(shared_client_troupe ${suite} --server $<TARGET_FILE:troupe>)
troupe_python_test(shared_client_etcd ${suite} --server ${ETCD_PROGRAM})
troupe_python_test(shared_client_sweeps ${suite} --server $<TARGET_FILE:troupe> --gtest_filter=*random* LABELS long)
set_tests_properties(shared_client_sweeps PROPERTIES ENVIRONMENT TROUPE_FULL_SWEEPS=1)

troupe_python_test(all_clients SCRIPT all_clients_test.py WAITS COST 10
  ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe-bench> $<TARGET_FILE:client_conformance>)

add_executable(silent_connections silent_connections.cpp)
target_compile_options(silent_connections PRIVATE ${TROUPE_WARNINGS} ${TROUPE_TEST_OPTIMIZATION})
target_link_libraries(silent_connections PRIVATE troupe::client_shared)
troupe_python_test(client_silent_connections SCRIPT silent_connections_test.py WAITS
  ARGUMENTS $<TARGET_FILE:troupe-lab> $<TARGET_FILE:silent_connections>)
