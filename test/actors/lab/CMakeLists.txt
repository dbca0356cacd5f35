troupe_test(lab_test SWEEPS ACTORS SOURCES *_test.cpp LINKS troupe_lab COST 60
  RELEASE_CASES lab_mesh.finds_a_r*:lab_mesh.finds_a_guard*:lab_mesh.finds_a_write*:lab_mesh.an_overloaded*)
if(TROUPE_SANITIZE MATCHES undefined)
  # For a spawn without arguments, CAF binds a reference to a null pointer to an empty tuple.
  set_source_files_properties(core/node_life_test.cpp network/serve_test.cpp PROPERTIES
    COMPILE_OPTIONS -fno-sanitize=null)
endif()

troupe_python_test(lab_compile_errors SCRIPT core/compile_errors_test.py COST 20
  ARGUMENTS ${CMAKE_CXX_COMPILER} ${PROJECT_SOURCE_DIR})
troupe_python_test(lab_bugs_short SCRIPT ../../bench/lab_bugs ARGUMENTS $<TARGET_FILE_DIR:raft> --blocks 1 LABELS long)

add_subdirectory(network)
add_subdirectory(store)
add_subdirectory(timeline)
