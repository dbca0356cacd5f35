set(walk_sources engine_machine.cpp random_rocksdb.cpp store_model.cpp store_walk.cpp tsan_suppressions.cpp)
troupe_test(storage_test
  SOURCES *_test.cpp ${walk_sources} split_tables.cpp UNITS etcd
    ALONE count_index_test.cpp posix_file_system_test.cpp store_walk.cpp
  LINKS troupe_etcd_files troupe_sim_core SWEEPS COST 100 TIMEOUT 1200)
troupe_test_program(engine_writer SOURCES engine_writer.cpp tsan_suppressions.cpp LINKS troupe_storage)
target_compile_definitions(storage_test PRIVATE ENGINE_WRITER="$<TARGET_FILE:engine_writer>")
add_dependencies(storage_test engine_writer)

troupe_test_program(store_walk OPTIMIZED LONG SOURCES store_walk_main.cpp ${walk_sources}
  LINKS troupe_storage Boost::program_options)
# It reaches the last level and collects blobs, and finds a bug in each.
execute_process(COMMAND ${PROJECT_SOURCE_DIR}/test/support/memory_directory OUTPUT_VARIABLE scratch
  OUTPUT_STRIP_TRAILING_WHITESPACE)
foreach(bug none last-level blob-collection)
  add_test(NAME store_walk_${bug} COMMAND env TMPDIR=${scratch} $<TARGET_FILE:store_walk> --seeds 1-10 --bug ${bug})
  troupe_test_properties(properties long)
  set_tests_properties(store_walk_${bug} PROPERTIES ${properties} PASS_REGULAR_EXPRESSION "shrunk to [0-9]?[0-9]?[0-9] steps")
endforeach()
set_property(TEST store_walk_none PROPERTY PASS_REGULAR_EXPRESSION " [1-9][0-9]*\nblob files: [0-9]+ flushed, [1-9]")

troupe_test_program(split_tables SOURCES split_tables*.cpp LINKS troupe_storage)

# A server process on corrupt files, on a full disk, and during maintenance.
set(programs $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl>)
troupe_python_test(corrupt_table SCRIPT corrupt_table_test.py ARGUMENTS ${programs} $<TARGET_FILE:split_tables>)
troupe_python_test(corrupt_table_full_size SCRIPT corrupt_table_test.py ARGUMENTS ${programs} LABELS long TIMEOUT 900)
troupe_python_test(maintenance_log SCRIPT maintenance_log_test.py ARGUMENTS ${programs} WAITS)
troupe_python_test(memtable_switch SCRIPT memtable_switch_test.py ARGUMENTS ${programs})
troupe_python_test(value_reads SCRIPT value_reads_test.py ARGUMENTS ${programs})
troupe_python_test(full_disk SCRIPT full_disk_test.py ARGUMENTS ${programs} COST 15)
if(NOT TROUPE_SANITIZE)
  troupe_python_test(slow_compactions SCRIPT slow_compactions_test.py
    ARGUMENTS ${programs} $<TARGET_FILE:troupe-bench> $<TARGET_FILE:unsynced> LABELS long)
endif()
