foreach(directory access feed)
  file(GLOB present CONFIGURE_DEPENDS ${directory}/CMakeLists.txt)
  if(present)
    add_subdirectory(${directory})
  endif()
endforeach()

troupe_test(relay_test
  SOURCES endpoint_monitor_test.cpp forwarder_test.cpp relay_core_test.cpp
  ALONE relay_test.cpp
  LINKS troupe_relay)
