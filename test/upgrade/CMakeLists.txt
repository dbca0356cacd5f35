set(programs --troupe $<TARGET_FILE:troupe> --troupectl $<TARGET_FILE:troupectl>)
troupe_python_test(old_data SCRIPT old_data_test.py ARGUMENTS ${programs} WAITS)

# The first run builds the release from git history.
foreach(release 6dc6fa1 b4b2afb a849d676 9f5564c5 1493b2a5 e4f31676)
  troupe_python_test(rolling_upgrade_from_${release} SCRIPT rolling_upgrade_test.py
    ARGUMENTS ${programs} --checker $<TARGET_FILE:check_history> --release ${release} LABELS release SERIAL TIMEOUT 7200)
endforeach()
troupe_python_test(quotas_from_1493b2a5 SCRIPT quota_upgrade_test.py ARGUMENTS $<TARGET_FILE:troupe>
  LABELS release TIMEOUT 7200)
