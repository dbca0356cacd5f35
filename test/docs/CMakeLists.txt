troupe_python_test(docs_pages SCRIPT pages_test.py ARGUMENTS ${PROJECT_SOURCE_DIR} LABELS unit)
troupe_python_test(docs_citations SCRIPT citations_test.py ARGUMENTS ${PROJECT_SOURCE_DIR} LABELS unit)
troupe_python_test(docs_sessions SCRIPT sessions_test.py
  ARGUMENTS ${PROJECT_SOURCE_DIR} $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl>)
troupe_python_test(docs_reference SCRIPT generate_reference
  ARGUMENTS --check $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl>)

# Builds the programs that a page shows. They use no precompiled header, which would hide a missing include.
function(add_page_programs page)
  foreach(example IN LISTS ARGN)
    set(source ${CMAKE_CURRENT_BINARY_DIR}/${example}.cpp)
    add_custom_command(OUTPUT ${source}
      COMMAND ${TROUPE_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/extract_example.py ${page} ${source}
      DEPENDS ${page} extract_example.py
      VERBATIM)
    add_executable(${example} ${source})
    target_compile_options(${example} PRIVATE ${TROUPE_WARNINGS} ${TROUPE_TEST_OPTIMIZATION})
  endforeach()
endfunction()

set(page ${PROJECT_SOURCE_DIR}/docs/develop/library.md)
add_page_programs(${page} hello actor_tour)
foreach(example hello actor_tour)
  target_link_libraries(${example} PRIVATE troupe::node)
endforeach()
troupe_python_test(docs_library SCRIPT library_test.py WAITS
  ARGUMENTS ${page} $<TARGET_FILE:hello> $<TARGET_FILE:actor_tour>)

set(page ${PROJECT_SOURCE_DIR}/docs/develop/cpp-client.md)
add_page_programs(${page} first async_tour)
target_link_libraries(first PRIVATE troupe::client_shared)
target_link_libraries(async_tour PRIVATE troupe::client_shared)
troupe_python_test(docs_cpp_client SCRIPT cpp_client_test.py WAITS
  ARGUMENTS ${page} ${ETCD_PROGRAM} $<TARGET_FILE:first> $<TARGET_FILE:async_tour>)

set(page ${PROJECT_SOURCE_DIR}/docs/develop/mesh.md)
add_page_programs(${page} counters)
target_link_libraries(counters PRIVATE troupe::node)
troupe_python_test(docs_mesh SCRIPT library_test.py WAITS ARGUMENTS ${page} $<TARGET_FILE:counters>)

set(page ${PROJECT_SOURCE_DIR}/docs/develop/recipes.md)
add_page_programs(${page} recipes_tour)
target_link_libraries(recipes_tour PRIVATE troupe::node)
troupe_python_test(docs_recipes SCRIPT library_test.py WAITS ARGUMENTS ${page} $<TARGET_FILE:recipes_tour>)

set(page ${PROJECT_SOURCE_DIR}/docs/develop/lab.md)
add_page_programs(${page} vote vote_fixed)
target_link_libraries(vote PRIVATE troupe::lab)
target_link_libraries(vote_fixed PRIVATE troupe::lab)
troupe_python_test(docs_lab SCRIPT lab_test.py ARGUMENTS ${page} $<TARGET_FILE:vote> $<TARGET_FILE:vote_fixed>)

set(page ${PROJECT_SOURCE_DIR}/docs/develop/watchers.md)
add_page_programs(${page} embedded_node remote_subscriber)
target_link_libraries(embedded_node PRIVATE troupe_node troupe_node_allocator)
target_link_libraries(remote_subscriber PRIVATE troupe_watch_remote)
troupe_python_test(docs_subscriptions SCRIPT subscriptions_test.py
  ARGUMENTS ${page} $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> $<TARGET_FILE:embedded_node>
    $<TARGET_FILE:remote_subscriber>)
