troupe_library(troupe_net ACTORS SOURCES *.cpp LINKS troupe_scheduler OpenSSL::SSL resolv)
