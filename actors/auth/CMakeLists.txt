troupe_library(troupe_auth_audit COLD SOURCES audit_log.cpp LINKS troupe_log troupe_messages)

# bcrypt hashes and JSON Web Tokens.
troupe_library(troupe_auth_crypto COLD SOURCES jwt.cpp jwt_key.cpp password.cpp LINKS troupe_log OpenSSL::Crypto)
target_link_libraries(troupe_auth_crypto PRIVATE nlohmann_json::nlohmann_json PkgConfig::troupe_xcrypt
  protobuf::libprotobuf)

# Establishes the callers of requests, and logs users in.
troupe_library(troupe_auth_tokens ACTORS
  SOURCES authenticator.cpp password_job.cpp password_worker.cpp
  LINKS troupe_auth_crypto troupe_failure troupe_messages_caf troupe_messages_proto)
