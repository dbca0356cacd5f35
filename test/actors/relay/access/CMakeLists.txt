set(programs $<TARGET_FILE:troupe> $<TARGET_FILE:print_subscription>)
troupe_python_test(relay_access SCRIPT relay_access_test.py ARGUMENTS ${programs} OnTroupe WAITS COST 20)
troupe_python_test(relay_access_etcd SCRIPT relay_access_test.py ARGUMENTS ${programs} OnEtcd WAITS COST 25)
troupe_python_test(relay_access_outage SCRIPT relay_access_test.py ARGUMENTS ${programs} Outage LABELS long WAITS COST 45)
