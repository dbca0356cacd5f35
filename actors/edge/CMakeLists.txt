troupe_library(troupe_edge ACTORS SOURCES *.cpp LINKS troupe_admission troupe_grpc troupe_net PkgConfig::troupe_nghttp2)
