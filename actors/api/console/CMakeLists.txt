# The routes under /console/, without actors: the pages actor runs them. The files come from apps/console.
troupe_library(troupe_console COLD
  SOURCES cluster_report.cpp console_core.cpp static_files.cpp
  LINKS troupe_gateway_core troupe_metrics troupe_storage_auth nlohmann_json::nlohmann_json)
