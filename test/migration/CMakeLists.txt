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
