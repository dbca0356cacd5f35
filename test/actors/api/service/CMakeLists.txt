troupe_python_test(require_leader_calls SCRIPT require_leader_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
troupe_python_test(service_log SCRIPT service_log_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS COST 15)
