# libunsynced.so: loaded into a real process it keeps what is not synced apart and drops part of
# it. See unsynced.h.
add_library(unsynced MODULE control.c files.c names.c open_calls.c data_calls.c name_calls.c)
set_target_properties(unsynced PROPERTIES C_STANDARD 11 UNITY_BUILD OFF)
target_compile_options(unsynced PRIVATE ${TROUPE_WARNINGS})
target_link_libraries(unsynced PRIVATE Threads::Threads ${CMAKE_DL_LIBS})

# A preload library cannot come before a sanitizer's runtime: with one it is built, and tested in
# the other builds.
if(NOT TROUPE_SANITIZE)
  troupe_test_program(unsynced_scenarios OPTIMIZED LONG SOURCES scenarios.cpp LINKS Threads::Threads)
  troupe_test_program(unsynced_rocksdb_writer OPTIMIZED LONG SOURCES rocksdb_writer.cpp LINKS RocksDB::rocksdb)
  troupe_test(preload_test LONG SOURCES *_test.cpp LINKS troupe_messages_proto LABELS long)
  target_compile_definitions(preload_test PRIVATE
    UNSYNCED_LIBRARY="$<TARGET_FILE:unsynced>"
    SCENARIOS_PROGRAM="$<TARGET_FILE:unsynced_scenarios>"
    WRITER_PROGRAM="$<TARGET_FILE:unsynced_rocksdb_writer>")
  add_dependencies(preload_test unsynced unsynced_scenarios unsynced_rocksdb_writer)
endif()
