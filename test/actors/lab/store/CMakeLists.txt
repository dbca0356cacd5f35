troupe_python_test(lab_lease_lock_test SCRIPT lease_lock_test.py WAITS
  ARGUMENTS $<TARGET_FILE:lease_lock> $<TARGET_FILE:troupe>)
