troupe_test(client_transport_test
  SOURCES address_test.cpp connection_test.cpp grpc_channel_test.cpp login_test.cpp retry_rules_test.cpp
    thread_loop_test.cpp
  LINKS troupe_client_grpc PkgConfig::troupe_grpc++)
