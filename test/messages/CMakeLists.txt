troupe_test(messages_test SOURCES *_test.cpp LINKS troupe_messages)
target_compile_definitions(messages_test PRIVATE ETCD_API_TABLE="${CMAKE_CURRENT_SOURCE_DIR}/etcd_api.tsv")
