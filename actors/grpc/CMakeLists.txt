troupe_library(troupe_grpc SOURCES *.cpp LINKS troupe_messages PkgConfig::troupe_isal)
