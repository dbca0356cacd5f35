# The messages between actors. `troupe_messages_caf` adds their CAF type ids.
add_subdirectory(proto)

# The precompiled headers that troupe_library uses.
file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/precompiled.cpp CONTENT "\n")
function(troupe_precompiled_headers suffix)
  foreach(headers troupe_common_headers${suffix} troupe_actor_headers${suffix})
    add_library(${headers} OBJECT ${CMAKE_CURRENT_BINARY_DIR}/precompiled.cpp)
    target_compile_options(${headers} PRIVATE ${TROUPE_WARNINGS} ${ARGN})
    target_link_libraries(${headers} PRIVATE troupe_messages_proto)
    target_precompile_headers(${headers} PRIVATE ${TROUPE_COMMON_HEADERS})
  endforeach()
  target_link_libraries(troupe_actor_headers${suffix} PRIVATE CAF::core)
  target_precompile_headers(troupe_actor_headers${suffix} PRIVATE <caf/all.hpp>)
endfunction()
troupe_precompiled_headers("")
if(TROUPE_COLD_OPTIMIZATION)
  troupe_precompiled_headers(_cold ${TROUPE_COLD_OPTIMIZATION})
endif()

troupe_library(troupe_messages SOURCES *.cpp EXCEPT type_ids.cpp LINKS troupe_messages_proto)
troupe_library(troupe_messages_caf ACTORS SOURCES type_ids.cpp LINKS troupe_messages CAF::core)
