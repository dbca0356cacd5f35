# Reads etcd's snapshots and data directories, and imports them into the state machine.
troupe_library(troupe_storage_etcd
  SOURCES bbolt_reader.cpp database.cpp file_hashes.cpp import.cpp import_check.cpp input_file.cpp plain_records.cpp
    record_index.cpp schema.cpp stopped_member.cpp wal_reader.cpp
  LINKS troupe_storage_backup)

# Converts a backup into a snapshot for etcd.
troupe_library(troupe_storage_etcd_export
  SOURCES backup_converter.cpp bbolt_writer.cpp export_snapshot.cpp record_sorter.cpp staged_file.cpp
  LINKS troupe_storage_engine troupe_storage_etcd)
