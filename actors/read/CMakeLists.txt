troupe_library(troupe_read ACTORS SOURCES *.cpp LINKS troupe_etcd_files troupe_lease)
