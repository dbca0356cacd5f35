set(programs --troupe $<TARGET_FILE:troupe> --troupectl $<TARGET_FILE:troupectl>)
troupe_python_test(old_data SCRIPT old_data_test.py ARGUMENTS ${programs} WAITS)

# The first run builds the release from git history.
troupe_python_test(rolling_upgrade SCRIPT rolling_upgrade_test.py
  ARGUMENTS ${programs} --checker $<TARGET_FILE:check_history> LABELS release SERIAL TIMEOUT 7200)
troupe_python_test(upgrade_below_the_floor SCRIPT floor_test.py ARGUMENTS $<TARGET_FILE:troupe> LABELS release SERIAL
  TIMEOUT 7200)
troupe_python_test(upgrade_migrates_the_store SCRIPT migration_test.py ARGUMENTS $<TARGET_FILE:troupe> LABELS release SERIAL
  TIMEOUT 7200)
