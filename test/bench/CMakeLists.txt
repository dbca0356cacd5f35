# The state machine alone; by hand, storage/format.md quotes it.
add_executable(mvcc_bench mvcc_bench.cpp)
target_compile_options(mvcc_bench PRIVATE ${TROUPE_WARNINGS})
target_link_libraries(mvcc_bench PRIVATE troupe_storage_mvcc)

# A node and its subscribers in one process.
add_executable(subscribers_node subscribers.cpp)
target_compile_options(subscribers_node PRIVATE ${TROUPE_WARNINGS})
target_link_libraries(subscribers_node PRIVATE troupe_node_core troupe_node_allocator)
set(subscribers --program $<TARGET_FILE:subscribers_node> --load $<TARGET_FILE:troupe-bench>)

# Puts through an embedded client and over gRPC.
add_executable(embedded_puts embedded_puts.cpp)
target_compile_options(embedded_puts PRIVATE ${TROUPE_WARNINGS})
target_link_libraries(embedded_puts PRIVATE troupe_cluster troupe_host_log troupe_node_allocator)

# Smoke tests: the scripts run and their correctness checks pass. No test judges a figure.
# The data goes on disk because /dev/shm may be small.
set(on_disk --directory ${CMAKE_CURRENT_BINARY_DIR})
set(programs --server $<TARGET_FILE:troupe> --load $<TARGET_FILE:troupe-bench>)
troupe_python_test(compare_etcd_short SCRIPT compare_etcd
  ARGUMENTS ${programs} --short --results ${CMAKE_CURRENT_BINARY_DIR}/compare_etcd.json LABELS long TIMEOUT 600)
troupe_python_test(compare_etcd_self_test SCRIPT matrix_test.py LABELS long)
troupe_python_test(compare_security_short SCRIPT compare_security ARGUMENTS ${programs} --calls 2000 --rounds 1
  LABELS long)
troupe_python_test(large_keyspace_short SCRIPT large_keyspace
  ARGUMENTS ${programs} ${on_disk} --sizes 0.01 0.02 --seconds 0.2 LABELS long)
troupe_python_test(serial_stages_short SCRIPT serial_stages ARGUMENTS ${programs} ${on_disk} --seconds 1 LABELS long)
troupe_python_test(large_range_short SCRIPT large_range ARGUMENTS ${programs} --megabytes 20 LABELS long)
troupe_python_test(listing_short SCRIPT listing ARGUMENTS ${programs} --keys 20000 --calls 2 LABELS long)
troupe_python_test(idle_short SCRIPT idle ARGUMENTS ${programs} --seconds 2 --connections 500 --calls 2000 LABELS long)
troupe_python_test(compare_v2_short SCRIPT compare_v2 ARGUMENTS ${programs} --calls 2000 --rounds 1 LABELS long)

troupe_python_test(subscribers_short SCRIPT subscribers
  ARGUMENTS ${subscribers} ${on_disk} --count 1000 --puts 2 --seconds 1 LABELS long)

add_test(NAME embedded_puts_short COMMAND embedded_puts ${CMAKE_CURRENT_BINARY_DIR} 0.1 1)
troupe_test_properties(properties long)
set_tests_properties(embedded_puts_short PROPERTIES ${properties})

troupe_python_test(relays_short SCRIPT relays
  ARGUMENTS fanout million ${programs} ${on_disk} --scale 0.01 --rounds 1 --rate 500 --seconds 1 LABELS long)
