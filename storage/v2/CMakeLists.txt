# The key space of etcd's v2 API: its writes, reads and event history.
troupe_library(troupe_storage_v2
  SOURCES history.cpp queries.cpp records.cpp tree.cpp
  LINKS troupe_storage_mvcc troupe_messages troupe_messages_proto Boost::headers)
