troupe_library(troupe_lab_disk ACTORS COLD SOURCES disk.cpp LINKS troupe_lab_core troupe_storage_log)
