add_executable(check_watches check_watches.cpp)
target_compile_options(check_watches PRIVATE ${TROUPE_WARNINGS} ${TROUPE_TEST_OPTIMIZATION})
target_link_libraries(check_watches PRIVATE troupe_watch_validator)
troupe_python_test(relay_checker SCRIPT checker_test.py ARGUMENTS $<TARGET_FILE:check_watches>)

troupe_python_test(relay_command SCRIPT command_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
troupe_python_test(relay_cycles SCRIPT cycles_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS COST 10)
troupe_python_test(relay_forwarding SCRIPT forwarding_test.py ARGUMENTS $<TARGET_FILE:troupe> COST 10)
troupe_python_test(relay_identity SCRIPT identity_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS COST 15)

set(troupe $<TARGET_FILE:troupe>)
troupe_python_test(relay_clients SCRIPT clients_test.py ARGUMENTS ${troupe} ${troupe} WAITS COST 10)
troupe_python_test(relay_clients_with_etcd SCRIPT clients_test.py ARGUMENTS ${troupe} ${ETCD_PROGRAM} WAITS COST 15)
troupe_python_test(relay_fan_out SCRIPT fan_out_test.py ARGUMENTS ${troupe} $<TARGET_FILE:troupe-bench> COST 10)
troupe_python_test(relay_memory SCRIPT memory_test.py ARGUMENTS ${troupe} Accounting COST 15)
troupe_python_test(relay_memory_long SCRIPT memory_test.py ARGUMENTS ${troupe} ResidentSet LABELS long TIMEOUT 900)

set(faults SCRIPT faults_test.py ARGUMENTS ${troupe} $<TARGET_FILE:check_watches>)
troupe_python_test(relay_faults ${faults} --prefixes COST 25)
troupe_python_test(relay_faults_all_keys ${faults} COST 20)
troupe_python_test(relay_faults_long ${faults} --prefixes --rounds 5 --seed 2 LABELS long TIMEOUT 1800)
troupe_python_test(relay_faults_all_keys_long ${faults} --rounds 5 --seed 3 LABELS long TIMEOUT 1800)
set_tests_properties(relay_faults relay_faults_all_keys relay_faults_long relay_faults_all_keys_long
  PROPERTIES SKIP_RETURN_CODE 77)
