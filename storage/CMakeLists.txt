# Only the units `engine` and `etcd` need RocksDB, so a program that uses just the Raft log does not load it.
troupe_library(troupe_storage
  SOURCES *.cpp UNITS engine etcd mvcc requests backup
  LINKS troupe_messages Boost::headers OpenSSL::Crypto PkgConfig::troupe_isal PkgConfig::troupe_xxhash
    RocksDB::rocksdb-shared)
target_compile_definitions(troupe_storage PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
