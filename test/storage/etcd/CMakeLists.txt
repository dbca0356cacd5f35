troupe_test(etcd_storage_test
  SOURCES bbolt_reader_test.cpp bbolt_writer_test.cpp export_test.cpp import_test.cpp stopped_member_test.cpp
  LINKS engine_machine store_model troupe_storage_auth troupe_storage_etcd_export)
