troupe_test(read_test ACTORS SOURCES *_test.cpp LINKS kv_fixture troupe_read)
