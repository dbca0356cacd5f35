# No CAF below this directory.

# The file system and the Raft log on it.
troupe_library(troupe_storage_log
  SOURCES
    checkpoint/incoming_state.cpp
    checkpoint/state_files.cpp
    checkpoint/state_listing.cpp
    fs/block_buffer.cpp
    fs/crc32c.cpp
    fs/posix_file_system.cpp
    fs/whole_file.cpp
    raft_log/log_chore.cpp
    raft_log/raft_log.cpp
    raft_log/raft_log_index.cpp
    raft_log/raft_log_record.cpp
    raft_log/raft_log_recovery.cpp
    raft_log/raft_log_segment.cpp
  LINKS troupe_messages PkgConfig::troupe_isal)
target_compile_definitions(troupe_storage_log PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")

# The state machine's ordered store: one contract, on RocksDB and in memory.
troupe_library(troupe_storage_engine
  SOURCES
    engine/engine.cpp
    engine/memory_engine.cpp
    engine/memory_state_files.cpp
    engine/rocksdb_engine.cpp
    engine/rocksdb_entry_list.cpp
    engine/rocksdb_logger.cpp
    engine/rocksdb_memtable.cpp
    engine/rocksdb_options.cpp
    engine/rocksdb_pace.cpp
    engine/rocksdb_view.cpp
  LINKS troupe_messages troupe_storage_log Boost::headers RocksDB::rocksdb-shared)

add_subdirectory(mvcc)
add_subdirectory(backup)
add_subdirectory(auth)
add_subdirectory(etcd)
add_subdirectory(v2)
add_subdirectory(requests)
