add_subdirectory(access)
add_subdirectory(feed)

troupe_test(relay_test
  SOURCES endpoint_monitor_test.cpp forwarder_test.cpp relay_core_test.cpp
  ALONE relay_test.cpp
  LINKS troupe_relay)
