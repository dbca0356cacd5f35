set(programs --troupe $<TARGET_FILE:troupe> --troupectl $<TARGET_FILE:troupectl>)
troupe_python_test(old_data SCRIPT old_data_test.py ARGUMENTS ${programs} WAITS)

# Builds the previous release on its first run, unless OLD_TROUPE_BINARIES names a directory with its programs.
troupe_python_test(rolling_upgrade SCRIPT rolling_upgrade_test.py
  ARGUMENTS ${programs} --checker $<TARGET_FILE:check_history> --cache ${PROJECT_SOURCE_DIR}/build/previous-release
  LABELS long SERIAL TIMEOUT 7200)
set_tests_properties(rolling_upgrade PROPERTIES SKIP_RETURN_CODE 77)
