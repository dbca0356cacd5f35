# Backup files: the state machine as one stream of bytes (storage/format.md), and back.
troupe_library(troupe_storage_backup
  SOURCES backup_file.cpp backup_format.cpp backup_reader.cpp backup_writer.cpp restore_state.cpp sha256.cpp
  LINKS troupe_storage_mvcc troupe_storage_log troupe_messages_proto)
target_link_libraries(troupe_storage_backup PRIVATE OpenSSL::Crypto)
target_compile_definitions(troupe_storage_backup PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
