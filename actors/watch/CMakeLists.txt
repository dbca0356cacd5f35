# A remote subscriber links only remote_subscription.cpp, and so does not load RocksDB.
troupe_library(troupe_watch ACTORS SOURCES *.cpp UNITS remote ALONE remote_subscription.cpp
  LINKS troupe_auth troupe_storage)

# The public target for remote subscribers.
troupe_library(troupe_watch_remote LINKS troupe_watch)
