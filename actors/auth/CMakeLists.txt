troupe_library(auth_audit COLD SOURCES audit_log.cpp LINKS log messages)
