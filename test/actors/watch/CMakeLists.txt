troupe_test(watch_session_test ACTORS
  SOURCES cursor_test.cpp response_encoding_test.cpp session_core_test.cpp session_flow_test.cpp session_progress_test.cpp
    session_authority_test.cpp session_budget_test.cpp session_permissions_test.cpp subscriber_test.cpp watch_service_test.cpp
  LINKS troupe_watch_session)

troupe_test(watch_hub_test ACTORS
  SOURCES event_encoding_test.cpp history_core_test.cpp hub_core_test.cpp hub_queue_test.cpp job_train_test.cpp
    watch_hub_test.cpp
  ALONE interest_index_test.cpp
  LINKS troupe_watch_hub troupe_apply troupe_messages_proto)

# The real actors from the applier to the answers, judged from the outside.
troupe_test(watch_storm_test ACTORS
  SOURCES watch_storm.cpp watch_storm_test.cpp
  LINKS troupe_apply troupe_watch_hub troupe_watch_session troupe_watch_validator COST 10)

# Watches of other programs: by value and by message, then over a real connection.
troupe_test(watch_remote_test ACTORS
  SOURCES remote_auth_test.cpp remote_face_test.cpp remote_flow_test.cpp remote_subscription_test.cpp
  LINKS troupe_watch_remote troupe_watch_hub)

# The remote subscriber of process tests.
add_executable(print_subscription print_subscription.cpp)
troupe_test_code(print_subscription ACTORS)
target_link_libraries(print_subscription PRIVATE troupe_watch_remote)

# The same on threads.
troupe_test(watch_workers_test ACTORS SOURCES watch_workers_test.cpp LINKS troupe_watch_hub troupe_watch_session)

troupe_python_test(unsent_output SCRIPT unsent_output_test.py ARGUMENTS $<TARGET_FILE:troupe> TIMEOUT 240)
troupe_python_test(remote_subscription SCRIPT remote_subscription_test.py
  ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:print_subscription>)
troupe_python_test(watch_auth SCRIPT watch_auth_test.py ARGUMENTS $<TARGET_FILE:troupe>)
