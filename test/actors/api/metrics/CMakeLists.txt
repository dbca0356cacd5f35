troupe_test(metrics_test
  SOURCES counter_test.cpp measured_storage_test.cpp node_metrics_test.cpp rpc_counters_test.cpp
  LINKS troupe_metrics)
