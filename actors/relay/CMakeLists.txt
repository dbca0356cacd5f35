foreach(directory access feed)
  file(GLOB present CONFIGURE_DEPENDS ${directory}/CMakeLists.txt)
  if(present)
    add_subdirectory(${directory})
  endif()
endforeach()

# Routes and forwards the calls of a relay's clients, and refuses cycles. It has no actors.
troupe_library(troupe_relay_forwarding
  SOURCES endpoint_channel.cpp endpoint_monitor.cpp forwarded_stream.cpp forwarder.cpp relay_core.cpp relay_path.cpp
  LINKS troupe_client_transport troupe_counters troupe_edge troupe_log fmt::fmt)
