troupe_test(read_test ACTORS SOURCES *_test.cpp ../../storage/engine_machine.cpp ../../storage/tsan_suppressions.cpp
            LINKS kv_fixture troupe_read)
troupe_python_test(fair_service SCRIPT fair_service_test.py ARGUMENTS $<TARGET_FILE:troupe>)
