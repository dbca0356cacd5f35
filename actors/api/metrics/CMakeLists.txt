# The Prometheus exporter. The counters that it reads are in actors/runtime/counters.
find_package(prometheus-cpp REQUIRED COMPONENTS core)

troupe_library(metrics COLD
  SOURCES call_families.cpp families.cpp family_writer.cpp node_metrics.cpp process_stats.cpp tls_families.cpp
  LINKS counters messages prometheus-cpp::core tls)

troupe_library(peer_metrics COLD
  SOURCES peer_families.cpp
  LINKS metrics)
