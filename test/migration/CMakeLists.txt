troupe_python_test(migration_command SCRIPT migrate_test.py ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe>
  WAITS COST 15)
troupe_python_test(migration_round_trip SCRIPT round_trip_test.py
  ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe> WAITS COST 15)
troupe_python_test(migration_convert SCRIPT convert_test.py ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe>
  WAITS COST 15)
troupe_python_test(migration_etcdutl SCRIPT etcdutl_test.py ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe>
  WAITS COST 10)
troupe_python_test(migration_start_scripts SCRIPT start_scripts_test.py
  ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe> WAITS)

set(programs $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe>)
troupe_python_test(migration_live SCRIPT live_test.py ARGUMENTS ${programs} Quick Failures WAITS COST 10)
troupe_python_test(migration_live_thorough SCRIPT live_test.py ARGUMENTS ${programs} Thorough LABELS long TIMEOUT 900)
troupe_python_test(migration_live_second_etcd SCRIPT ../judge/second_etcd.py
  ARGUMENTS ${CMAKE_CURRENT_SOURCE_DIR}/live_test.py ${programs} LABELS long TIMEOUT 900)
troupe_python_test(migration_live_kubeadm SCRIPT kubelet_test.py ARGUMENTS ${programs}
  LABELS long TIMEOUT 3600 SERIAL DOWNLOADS)
