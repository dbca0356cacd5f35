# The gRPC code and text of each error. Clients link it without the rest.
troupe_library(troupe_status_table SOURCES edge/status_table.cpp LINKS troupe_messages)

troupe_library(troupe_api ACTORS
  SOURCES *.cpp EXCEPT edge/status_table.cpp UNITS edge
  LINKS troupe_auth troupe_peer troupe_status_table troupe_storage prometheus-cpp::core PkgConfig::troupe_nghttp2)
