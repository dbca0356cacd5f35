# The messages between actors. `troupe_messages_caf` adds their CAF type ids.
add_subdirectory(proto)

# The precompiled headers that troupe_library uses.
file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/precompiled.cpp CONTENT "\n")
function(troupe_precompiled_headers level)
  foreach(headers troupe_common_headers${level} troupe_actor_headers${level})
    add_library(${headers} OBJECT ${CMAKE_CURRENT_BINARY_DIR}/precompiled.cpp)
    target_compile_options(${headers} PRIVATE ${TROUPE_LIBRARY_FLAGS} ${level} ${ARGN})
    target_link_libraries(${headers} PRIVATE troupe_messages_proto)
    target_precompile_headers(${headers} PRIVATE ${TROUPE_COMMON_HEADERS})
  endforeach()
  target_link_libraries(troupe_actor_headers${level} PRIVATE CAF::core)
  target_precompile_headers(troupe_actor_headers${level} PRIVATE <caf/all.hpp>)
endfunction()
troupe_precompiled_headers("" ${TROUPE_HOT_OPTIMIZATION})
foreach(level ${TROUPE_COLD_OPTIMIZATION} ${TROUPE_QUICK_OPTIMIZATION})
  troupe_precompiled_headers(${level})
endforeach()

troupe_library(troupe_messages SOURCES *.cpp EXCEPT type_ids.cpp LINKS troupe_messages_proto)
troupe_library(troupe_messages_caf ACTORS SOURCES type_ids.cpp LINKS troupe_messages CAF::core)
