troupe_library(troupe_runtime ACTORS
  SOURCES *.cpp
  LINKS troupe_fs troupe_messages_caf Boost::headers fmt::fmt nlohmann_json::nlohmann_json OpenSSL::Crypto)
target_link_libraries(troupe_runtime PRIVATE PkgConfig::troupe_isal PkgConfig::troupe_systemd)
