foreach(directory api/metrics runtime/log runtime/tls auth raft peer snapshot storage lease apply apply/compare read
    api/service watch api/recipe api/edge api/gateway sim node)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${directory}/CMakeLists.txt)
    add_subdirectory(${directory})
  endif()
endforeach()
