troupe_test(lease_test ACTORS SOURCES *_test.cpp LINKS troupe_apply SWEEPS)
# A quadratic cancellation would exceed this timeout.
add_test(NAME lease_cancel_test COMMAND lease_test --gtest_filter=lease_cancel_test.*)
troupe_test_properties(properties unit TIMEOUT 30)
set_tests_properties(lease_cancel_test PROPERTIES ${properties})

troupe_python_test(leases SCRIPT leases_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS COST 20)
troupe_python_test(leases_on_a_follower SCRIPT leases_test.py ARGUMENTS $<TARGET_FILE:troupe> MEMBERS 3
  WAITS COST 25)
troupe_python_test(lease_permissions SCRIPT lease_permissions_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS COST 10)

# A preload library cannot be loaded before a sanitizer's runtime.
if(NOT TROUPE_SANITIZE)
  troupe_python_test(lease_faults SCRIPT lease_faults_test.py
    ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:unsynced> Stall WAITS COST 20)
  troupe_python_test(lease_faults_long SCRIPT lease_faults_test.py
    ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:unsynced> Long LABELS long TIMEOUT 900)
endif()
