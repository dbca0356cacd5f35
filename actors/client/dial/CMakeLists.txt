# What clients need to reach a server: endpoint syntax, TLS files, and a socket with TLS.
troupe_library(troupe_dial COLD
  SOURCES address.cpp tls_credentials.cpp transport.cpp
  LINKS OpenSSL::SSL)
