# Certificates and TLS connections for the client and peer ports, without actors.
troupe_library(troupe_tls
  SOURCES certificate_files.cpp certificate_policy.cpp cipher_suites.cpp tls_context.cpp tls_error.cpp tls_session.cpp
    tls_stream.cpp
  LINKS troupe_log OpenSSL::SSL)
