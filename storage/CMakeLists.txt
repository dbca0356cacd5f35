# The folders outside UNITS do not need RocksDB, so a program that uses only files or the Raft log does not load it.
troupe_library(troupe_storage
  SOURCES *.cpp UNITS auth backup changes engine etcd mvcc requests v2
  LINKS troupe_messages Boost::headers OpenSSL::Crypto PkgConfig::troupe_isal PkgConfig::troupe_xxhash
    RocksDB::rocksdb-shared)
target_compile_definitions(troupe_storage PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
