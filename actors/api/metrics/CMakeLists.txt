# The Prometheus exporter. The counters that it reads are in actors/runtime/counters.
find_package(prometheus-cpp REQUIRED COMPONENTS core)

troupe_library(troupe_metrics COLD
  SOURCES call_families.cpp families.cpp family_writer.cpp node_metrics.cpp process_stats.cpp tls_families.cpp
  LINKS troupe_counters troupe_messages prometheus-cpp::core troupe_tls)

troupe_library(troupe_peer_metrics COLD
  SOURCES peer_families.cpp
  LINKS troupe_metrics)
