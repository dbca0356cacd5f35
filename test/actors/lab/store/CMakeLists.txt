troupe_test(lab_store_test ACTORS SOURCES store_test.cpp LINKS troupe_lab)

troupe_python_test(lab_lease_lock_test SCRIPT lease_lock_test.py WAITS
  ARGUMENTS $<TARGET_FILE:lease_lock> $<TARGET_FILE:troupe>)
