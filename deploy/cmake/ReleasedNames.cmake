# Defines the targets node, node_allocator and watch_remote, unless the calling project has targets of these names. It
# may define them at any point, so this waits for the end of its top-level directory. Installed with the CMake package.

function(troupe_define_released_names)
  foreach(name node node_allocator watch_remote)
    if(TARGET ${name})
      continue()
    elseif(TARGET troupe_${name})
      add_library(${name} ALIAS troupe_${name})
      continue()
    endif()
    # Imported targets belong to the directory that found the package, which may have been a subdirectory.
    if(NOT TARGET troupe::${name})
      include("${CMAKE_CURRENT_FUNCTION_LIST_DIR}/troupe-config.cmake")
    endif()
    add_library(${name} INTERFACE IMPORTED GLOBAL)
    target_link_libraries(${name} INTERFACE troupe::${name})
  endforeach()
endfunction()

cmake_language(DEFER DIRECTORY "${CMAKE_SOURCE_DIR}" CALL troupe_define_released_names)
