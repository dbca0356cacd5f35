# gRPC's framing, and the code and text of each error. Clients link them without the rest.
set(wire edge/grpc_wire.cpp edge/gunzip.cpp edge/status_table.cpp edge/url_text.cpp)
troupe_library(troupe_grpc_wire SOURCES ${wire} LINKS troupe_messages PkgConfig::troupe_isal)

troupe_library(troupe_api ACTORS
  SOURCES *.cpp EXCEPT ${wire} UNITS edge
  LINKS troupe_auth troupe_grpc_wire troupe_peer troupe_storage prometheus-cpp::core PkgConfig::troupe_nghttp2)
target_compile_definitions(troupe_api PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
