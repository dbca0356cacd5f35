troupe_library(auth_audit COLD SOURCES audit_log.cpp LINKS log messages)

# bcrypt hashes and JSON Web Tokens.
troupe_library(auth_crypto COLD SOURCES jwt.cpp jwt_key.cpp password.cpp LINKS log OpenSSL::Crypto)
target_link_libraries(auth_crypto PRIVATE nlohmann_json::nlohmann_json PkgConfig::xcrypt protobuf::libprotobuf)

# Establishes the callers of requests, and logs users in.
troupe_library(auth_tokens ACTORS
  SOURCES authenticator.cpp password_job.cpp password_worker.cpp
  LINKS auth_crypto failure messages_caf messages_proto)
