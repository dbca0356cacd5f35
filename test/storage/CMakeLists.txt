# The file system and the Raft log.
troupe_test(raft_log_test SOURCES log_chore_test.cpp raft_log_test.cpp LINKS troupe_storage_log troupe_sim_disk)
troupe_test(raft_log_damage_test SOURCES raft_log_damage_test.cpp LINKS troupe_storage_log troupe_sim_disk COST 15)
troupe_test(raft_log_crash_test SOURCES raft_log_crash_test.cpp LINKS troupe_storage_log troupe_sim_disk)
troupe_test(posix_file_system_test SOURCES posix_file_system_test.cpp LINKS troupe_storage_log troupe_sim_disk)

find_package(benchmark REQUIRED)
add_executable(raft_log_bench raft_log_bench.cpp)
target_compile_options(raft_log_bench PRIVATE ${TROUPE_WARNINGS})
target_link_libraries(raft_log_bench PRIVATE troupe_storage_log benchmark::benchmark)

# The state machine's store, on both engines.
troupe_library(engine_machine SOURCES engine_machine.cpp LINKS troupe_storage_engine)
troupe_test(engine_test SOURCES engine_test.cpp LINKS engine_machine)
troupe_test(memory_engine_test SOURCES memory_engine_test.cpp LINKS troupe_storage_engine)
add_executable(engine_writer engine_writer.cpp)
target_link_libraries(engine_writer PRIVATE troupe_storage_engine)
troupe_test(rocksdb_engine_test SOURCES rocksdb_engine_test.cpp LINKS engine_machine COST 20)
target_compile_definitions(rocksdb_engine_test PRIVATE ENGINE_WRITER="$<TARGET_FILE:engine_writer>")
add_dependencies(rocksdb_engine_test engine_writer)
troupe_test(rocksdb_entry_list_test SOURCES rocksdb_entry_list_test.cpp LINKS troupe_storage_engine)
troupe_test(rocksdb_memtable_test SOURCES rocksdb_memtable_test.cpp LINKS engine_machine)
troupe_test(rocksdb_pace_test SOURCES rocksdb_pace_test.cpp LINKS troupe_storage_engine)

troupe_test(state_files_test SOURCES state_files_test.cpp state_install_test.cpp LINKS troupe_storage_engine
  troupe_storage_log)

troupe_library(store_model SOURCES store_model.cpp LINKS troupe_storage_mvcc)
troupe_test(store_model_test SOURCES store_model_test.cpp LINKS engine_machine store_model COST 20)
troupe_test(store_test SOURCES digest_test.cpp store_test.cpp LINKS engine_machine store_model)
troupe_test(store_threads_test SOURCES store_threads_test.cpp LINKS engine_machine troupe_storage_mvcc TIMEOUT 300)
troupe_test(lease_walk_test SOURCES lease_walk_test.cpp LINKS troupe_storage_mvcc)
troupe_test(count_index_test SOURCES count_index_test.cpp LINKS troupe_storage_mvcc)

troupe_test(backup_test SOURCES backup_test.cpp backup_file_test.cpp
  LINKS engine_machine store_model troupe_storage_backup TIMEOUT 300)
troupe_test(store_feature_level_test SOURCES feature_level_test.cpp LINKS engine_machine troupe_storage_backup)
troupe_test(v2_tree_test SOURCES v2_storage_test.cpp v2_tree_test.cpp
  LINKS engine_machine troupe_storage_backup troupe_storage_v2)
troupe_test(reclaim_test SOURCES reclaim_test.cpp rocksdb_logger_test.cpp LINKS engine_machine troupe_storage_mvcc)

troupe_library(table_splitter SOURCES split_tables.cpp LINKS troupe_storage_engine)
add_executable(split_tables split_tables_main.cpp)
target_link_libraries(split_tables PRIVATE table_splitter)
troupe_test(corruption_test SOURCES corruption_test.cpp LINKS engine_machine table_splitter troupe_storage_backup COST
  15)

# A server process on corrupt files, on a full disk, and during maintenance.
set(programs $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl>)
troupe_python_test(corrupt_table SCRIPT corrupt_table_test.py ARGUMENTS ${programs} $<TARGET_FILE:split_tables>)
troupe_python_test(corrupt_table_full_size SCRIPT corrupt_table_test.py ARGUMENTS ${programs} LABELS long TIMEOUT 300)
troupe_python_test(maintenance_log SCRIPT maintenance_log_test.py ARGUMENTS ${programs} WAITS)
troupe_python_test(memtable_switch SCRIPT memtable_switch_test.py ARGUMENTS ${programs})
troupe_python_test(full_disk SCRIPT full_disk_test.py ARGUMENTS ${programs} COST 15)
set_tests_properties(full_disk PROPERTIES SKIP_RETURN_CODE 77)

add_subdirectory(auth)
add_subdirectory(etcd)
