troupe_test(tls_test SOURCES tls_context_test.cpp tls_stream_test.cpp LINKS peer_stand_in troupe_tls)
