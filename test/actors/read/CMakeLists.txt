troupe_test(range_query_test SOURCES range_encoder_test.cpp range_query_test.cpp range_stream_test.cpp LINKS kv_fixture)
troupe_test(read_core_test SOURCES backup_stream_test.cpp list_query_test.cpp read_core_test.cpp LINKS troupe_read)
troupe_test(reader_test ACTORS SOURCES reader_test.cpp LINKS troupe_read)
