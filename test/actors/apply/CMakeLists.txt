troupe_test(apply_test
  SOURCES applier_test.cpp apply_core_test.cpp auth_apply_test.cpp auto_compaction_test.cpp feature_level_test.cpp
    pending_calls_test.cpp store_keeper_test.cpp v2_apply_test.cpp
  ALONE apply_counting_test.cpp maintenance_test.cpp
  LINKS troupe_apply)

troupe_test(kv_apply_test
  SOURCES put_test.cpp delete_range_test.cpp compare_test.cpp op_counts_test.cpp txn_test.cpp txn_random_test.cpp compaction_rule_test.cpp
  LINKS kv_fixture)
