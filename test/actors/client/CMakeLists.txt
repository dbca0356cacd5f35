troupe_test(client_test SOURCES *_test.cpp LINKS troupe_client_core PkgConfig::troupe_grpc++)

add_subdirectory(api)
