troupe_test(gateway_test ACTORS
  SOURCES json_body_test.cpp json_objects_test.cpp request_json_test.cpp transcoder_test.cpp gateway_core_test.cpp
    gateway_actor_test.cpp
  LINKS troupe_gateway)

troupe_python_test(gateway_live SCRIPT gateway_live_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
troupe_python_test(gateway_on_a_follower SCRIPT gateway_live_test.py ARGUMENTS $<TARGET_FILE:troupe> MEMBERS 3 WAITS)
troupe_python_test(gateway_auth_json SCRIPT auth_json_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
