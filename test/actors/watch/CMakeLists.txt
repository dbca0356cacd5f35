troupe_test(watch_test ACTORS
  SOURCES *_test.cpp watch_storm.cpp ALONE cursor_test.cpp interest_index_test.cpp watch_workers_test.cpp
  LINKS troupe_apply troupe_sim_checks troupe_watch SWEEPS COST 10)

# The remote subscriber of process tests.
troupe_test_program(print_subscription ACTORS SOURCES print_subscription.cpp LINKS troupe_watch_remote)
target_link_options(print_subscription PRIVATE -Wl,--as-needed) # the default, except under sanitizers

troupe_python_test(unsent_output SCRIPT unsent_output_test.py ARGUMENTS $<TARGET_FILE:troupe>)
troupe_python_test(remote_subscription SCRIPT remote_subscription_test.py
  ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:print_subscription>)
troupe_python_test(remote_subscription_to_previous SCRIPT remote_subscription_test.py
  ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:print_subscription> PreviousRelease LABELS release SERIAL TIMEOUT 7200)
troupe_python_test(watch_auth SCRIPT watch_auth_test.py ARGUMENTS $<TARGET_FILE:troupe>)
troupe_python_test(watch_revisions SCRIPT revisions_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
