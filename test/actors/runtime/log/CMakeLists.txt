troupe_test(log_test SOURCES log_test.cpp repeat_limiter_test.cpp protobuf_log_test.cpp host_log_test.cpp
  rotating_file_test.cpp
  LINKS troupe_host_log troupe_log troupe_log_rotation troupe_protobuf_log protobuf::libprotobuf
    nlohmann_json::nlohmann_json)
