troupe_python_test(gateway_live SCRIPT gateway_live_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
troupe_python_test(gateway_on_a_follower SCRIPT gateway_live_test.py ARGUMENTS $<TARGET_FILE:troupe> MEMBERS 3 WAITS)
troupe_python_test(gateway_auth_json SCRIPT auth_json_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
