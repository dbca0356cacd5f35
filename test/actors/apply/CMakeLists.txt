troupe_test(apply_test ACTORS
  SOURCES *_test.cpp ALONE apply_counting_test.cpp maintenance_test.cpp
  LINKS kv_fixture troupe_apply)
