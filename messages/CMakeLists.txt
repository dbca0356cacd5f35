# What the parts say to each other; no logic. `troupe_messages` links nothing; `troupe_messages_membership` reads and
# writes configurations; `troupe_messages_caf` adds CAF's type ids.
add_subdirectory(proto)

# The precompiled headers that troupe_library uses.
file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/precompiled.cpp CONTENT "\n")
foreach(headers troupe_common_headers troupe_actor_headers)
  add_library(${headers} OBJECT ${CMAKE_CURRENT_BINARY_DIR}/precompiled.cpp)
  target_compile_options(${headers} PRIVATE ${TROUPE_WARNINGS})
endforeach()
target_link_libraries(troupe_common_headers PRIVATE troupe_messages_proto)
target_precompile_headers(troupe_common_headers PRIVATE ${TROUPE_COMMON_HEADERS})
target_link_libraries(troupe_actor_headers PRIVATE CAF::core)
target_precompile_headers(troupe_actor_headers PRIVATE <filesystem> <optional> <variant> <caf/all.hpp>)

troupe_library(troupe_messages SOURCES answer_bundle.cpp errc.cpp peer.cpp rpc_method.cpp)

troupe_library(troupe_messages_membership SOURCES membership.cpp LINKS troupe_messages troupe_messages_proto)

troupe_library(troupe_messages_caf ACTORS SOURCES type_ids.cpp LINKS troupe_messages CAF::core)
