troupe_python_test(v2_http SCRIPT v2_http_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
