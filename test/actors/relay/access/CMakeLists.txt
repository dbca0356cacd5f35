troupe_test(relay_access_test
  SOURCES access_core_test.cpp access_model_test.cpp upstream_authority_test.cpp
  LINKS troupe_relay_access troupe_storage_auth)
