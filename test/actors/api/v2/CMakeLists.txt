troupe_test(v2_http_test SOURCES handler_core_test.cpp responses_test.cpp routes_test.cpp waits_test.cpp
  LINKS troupe_v2_http_core)

troupe_python_test(v2_http SCRIPT v2_http_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
