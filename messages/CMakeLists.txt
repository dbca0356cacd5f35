# The messages between actors. `troupe_messages_caf` adds their CAF type ids.
add_subdirectory(proto)

# The precompiled headers that troupe_library uses.
file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/precompiled.cpp CONTENT "\n")
foreach(headers troupe_common_headers troupe_actor_headers)
  add_library(${headers} OBJECT ${CMAKE_CURRENT_BINARY_DIR}/precompiled.cpp)
  target_compile_options(${headers} PRIVATE ${TROUPE_WARNINGS})
  target_link_libraries(${headers} PRIVATE troupe_messages_proto)
  target_precompile_headers(${headers} PRIVATE ${TROUPE_COMMON_HEADERS})
endforeach()
target_link_libraries(troupe_actor_headers PRIVATE CAF::core)
target_precompile_headers(troupe_actor_headers PRIVATE <caf/all.hpp>)

troupe_library(troupe_messages SOURCES *.cpp EXCEPT type_ids.cpp LINKS troupe_messages_proto)
troupe_library(troupe_messages_caf ACTORS SOURCES type_ids.cpp LINKS troupe_messages CAF::core)
