troupe_library(troupe_fs SOURCES fs/*.cpp LINKS troupe_messages Boost::headers PkgConfig::troupe_isal)

if(TROUPE_CLIENT_ONLY)
  return()
endif()

troupe_library(troupe_compression SOURCES batch_compressor.cpp LINKS Boost::headers PkgConfig::troupe_lz4)

# The folders outside UNITS do not need RocksDB, so a program that uses only the Raft log does not load it.
file(GLOB other_sources RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} batch_compressor.cpp etcd/*.cpp fs/*.cpp)
troupe_library(troupe_storage
  SOURCES *.cpp EXCEPT ${other_sources} UNITS auth backup changes engine mvcc quota repair requests v2
  LINKS troupe_compression troupe_fs OpenSSL::Crypto PkgConfig::troupe_xxhash
    $<BUILD_INTERFACE:$<IF:$<BOOL:$<TARGET_PROPERTY:TROUPE_STATIC_ROCKSDB>>,RocksDB::rocksdb,RocksDB::rocksdb-shared>>
    $<INSTALL_INTERFACE:RocksDB::rocksdb-shared>)
target_compile_definitions(troupe_storage PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")

troupe_library(troupe_etcd_files SOURCES etcd/*.cpp LINKS troupe_storage)
