troupe_library(troupe_storage_mvcc
  SOURCES committed.cpp count_index.cpp digest.cpp head_cache.cpp key_range.cpp lease_key.cpp
    lease_walk.cpp obsolete_versions.cpp open_batch.cpp overlay.cpp record.cpp store.cpp
  LINKS troupe_storage_engine protobuf::libprotobuf Boost::headers PkgConfig::troupe_xxhash)
