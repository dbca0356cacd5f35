troupe_test(lease_test
  SOURCES lease_apply_test.cpp lease_calls_test.cpp lease_core_test.cpp lease_desk_test.cpp
          lease_history_test.cpp
  LINKS troupe_apply troupe_load_leases TIMEOUT 300)

# Its timeout is what a quadratic cancellation would exceed.
troupe_test(lease_cancel_test SOURCES lease_cancel_test.cpp LINKS troupe_lease_core TIMEOUT 30)

troupe_test(lease_permissions_test SOURCES lease_permissions_test.cpp LINKS troupe_lease_core troupe_read)

troupe_test(lease_manager_test ACTORS SOURCES lease_manager_test.cpp LINKS troupe_lease_manager troupe_read)

if(TARGET troupe)
  troupe_python_test(leases SCRIPT leases_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS COST 20)
  troupe_python_test(leases_on_a_follower SCRIPT leases_test.py ARGUMENTS $<TARGET_FILE:troupe> MEMBERS 3
    WAITS COST 25)
  troupe_python_test(lease_permissions SCRIPT lease_permissions_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS COST 10)
endif()
