troupe_library(troupe_runtime ACTORS
  SOURCES *.cpp UNITS inlining
  LINKS troupe_messages_caf Boost::headers CAF::io fmt::fmt nlohmann_json::nlohmann_json OpenSSL::SSL)
target_link_libraries(troupe_runtime PRIVATE PkgConfig::troupe_isal PkgConfig::troupe_systemd)
