foreach(directory api/metrics runtime/log runtime/tls auth raft peer snapshot storage lease apply apply/compare read
    api/service watch api/recipe api/edge api/gateway sim client node relay cluster)
  file(GLOB present CONFIGURE_DEPENDS ${directory}/CMakeLists.txt)
  if(present)
    add_subdirectory(${directory})
  endif()
endforeach()
