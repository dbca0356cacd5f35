# The process's log; no CAF, so that every directory of actors and apps can write to it.
troupe_library(troupe_log SOURCES log.cpp)
target_link_libraries(troupe_log PRIVATE spdlog::spdlog fmt::fmt nlohmann_json::nlohmann_json
  PkgConfig::troupe_systemd)

troupe_library(troupe_log_rotation COLD SOURCES log_archive.cpp rotating_file.cpp)
target_link_libraries(troupe_log_rotation PRIVATE fmt::fmt PkgConfig::troupe_isal Threads::Threads)

troupe_library(troupe_protobuf_log SOURCES protobuf_log.cpp LINKS troupe_log)
target_link_libraries(troupe_protobuf_log PRIVATE protobuf::libprotobuf)

# <troupe/log.hpp>. It comes with troupe::client and troupe::node.
troupe_library(troupe_host_log COLD SOURCES host_log.cpp LINKS troupe_log troupe_protobuf_log)
target_link_libraries(troupe_host_log PRIVATE PkgConfig::troupe_grpc++)

troupe_library(troupe_slow_request_log SOURCES slow_request_log.cpp LINKS troupe_log troupe_messages_proto)
