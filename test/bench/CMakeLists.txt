# Calls through proxies, the move of a singleton, and the memory of entities.
troupe_test_program(mesh_bench OPTIMIZED LONG SOURCES mesh_bench.cpp LINKS troupe_node troupe_node_allocator)

troupe_test_program(client_bench OPTIMIZED LONG SOURCES client_bench.cpp LINKS troupe::client_shared)

# The least that a durable put costs, for compare_etcd.
troupe_test_program(put_floor OPTIMIZED LONG SOURCES put_floor.cpp)

# Valgrind cannot run a program that has a sanitizer.
if(NOT TROUPE_SANITIZE AND NOT CMAKE_CROSSCOMPILING)
  add_library(stopped_clock MODULE stopped_clock.cpp)
  target_compile_options(stopped_clock PRIVATE ${TROUPE_WARNINGS})
  target_link_libraries(stopped_clock PRIVATE ${CMAKE_DL_LIBS})
  set(check --server $<TARGET_FILE:troupe> --load $<TARGET_FILE:troupe-bench>
    --stopped-clock $<TARGET_FILE:stopped_clock> --check)
  troupe_python_test(call_budget SCRIPT call_cost ARGUMENTS ${check} --members 1 --calls 1000 COST 30)
  troupe_python_test(call_budget_cluster SCRIPT call_cost ARGUMENTS ${check} --members 3 --calls 50 LABELS release TIMEOUT 900)
endif()

# Smoke tests: the scripts run and their correctness checks pass. They judge no figure.
# The data goes on disk because /dev/shm may be small.
set(on_disk --directory ${CMAKE_CURRENT_BINARY_DIR})
set(programs --server $<TARGET_FILE:troupe> --load $<TARGET_FILE:troupe-bench>)
troupe_python_test(compare_etcd_short SCRIPT compare_etcd
  ARGUMENTS ${programs} --floor $<TARGET_FILE:put_floor> --short --results ${CMAKE_CURRENT_BINARY_DIR}/compare_etcd.json
  LABELS long TIMEOUT 1200)
troupe_python_test(cost_judge_self_test SCRIPT cost_test.py
  ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupe-bench> $<TARGET_FILE:troupectl> LABELS long)
troupe_python_test(cost_judge_short SCRIPT cost_judge
  ARGUMENTS ${programs} --ctl $<TARGET_FILE:troupectl> --seeds 1-2 --shrink 10 LABELS long)
troupe_python_test(stress_short SCRIPT stress ARGUMENTS ${programs} --ctl $<TARGET_FILE:troupectl> --shrink 10 LABELS long)
troupe_python_test(soak SCRIPT soak ARGUMENTS ${programs} LABELS long TIMEOUT 1800)
troupe_python_test(compare_etcd_self_test SCRIPT matrix_test.py LABELS long)
troupe_python_test(large_keyspace_short SCRIPT large_keyspace
  ARGUMENTS ${programs} ${on_disk} --sizes 0.01 0.02 --seconds 0.2 LABELS long)
troupe_python_test(kubernetes_scale_short SCRIPT kubernetes_scale
  ARGUMENTS ${programs} ${on_disk} --nodes 200 --duration 6 --speed 100 --interval 2 LABELS long)
troupe_python_test(large_operations_short SCRIPT large_operations
  ARGUMENTS ${programs} ${on_disk} --ctl $<TARGET_FILE:troupectl> --keys 30000 --rate 100 --outage 1 LABELS long)
troupe_python_test(serial_stages_short SCRIPT serial_stages ARGUMENTS ${programs} ${on_disk} --seconds 1 LABELS long)
troupe_python_test(live_migration_short SCRIPT live_migration
  ARGUMENTS ${programs} ${on_disk} --troupectl $<TARGET_FILE:troupectl> --gib 0.02 --members 3 LABELS long)
troupe_python_test(overload_short SCRIPT overload
  ARGUMENTS ${programs} --factors 2 --seconds 4 --keys 10000 500 --chart ${CMAKE_CURRENT_BINARY_DIR}/overload.svg
  LABELS long)
troupe_python_test(backup_bench_short SCRIPT backup
  ARGUMENTS ${programs} --ctl $<TARGET_FILE:troupectl> ${on_disk} --sizes 0.01 --puts 20000 --rounds 1 LABELS long)
troupe_python_test(distance_short SCRIPT distance ARGUMENTS ${programs} ${on_disk} --round-trips 20 --seconds 0.2
  LABELS long)

add_test(NAME mesh_bench_short COMMAND mesh_bench 100 1000)
troupe_test_properties(properties long)
set_tests_properties(mesh_bench_short PROPERTIES ${properties})

troupe_python_test(relays_short SCRIPT relays
  ARGUMENTS fanout million ${programs} ${on_disk} --scale 0.01 --rounds 1 --rate 500 --seconds 1 LABELS long)
troupe_python_test(subscribers_short SCRIPT subscribers ARGUMENTS watchers connections ${programs} --scale 0.002 LABELS long)
troupe_python_test(fleet_short SCRIPT fleet
  ARGUMENTS member-tls follower-plain restart-plain relay-plain cluster-password quiet-100mb ${programs} ${on_disk}
    --clients 9 --history 1 --ttl 600 --timeout 60 --check
  LABELS long)
troupe_python_test(leader_changes_go SCRIPT leader_changes
  ARGUMENTS * ${programs} ${on_disk} --events 5 --etcd= --check LABELS release TIMEOUT 900 DOWNLOADS)
