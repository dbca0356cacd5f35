# What clients need to reach a server: endpoint syntax, SRV records, TLS files, and a socket with TLS.
troupe_library(troupe_dial COLD
  SOURCES address.cpp tls_credentials.cpp transport.cpp
  ALONE search_domain.cpp srv_records.cpp
  LINKS OpenSSL::SSL resolv)
