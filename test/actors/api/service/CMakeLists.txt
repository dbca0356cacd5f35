troupe_test(service_test
  SOURCES read_gate_test.cpp require_leader_test.cpp service_core_test.cpp service_features_test.cpp service_members_test.cpp service_reads_test.cpp
    service_auth_test.cpp service_replay_test.cpp service_writes_test.cpp
  LINKS troupe_service troupe_storage_engine)

troupe_test(service_actor_test ACTORS SOURCES service_actor_test.cpp LINKS troupe_service)

troupe_test(kv_checks_test
  SOURCES key_cover_test.cpp kv_checks_test.cpp
  ALONE request_parser_test.cpp
  LINKS troupe_kv_checks)

troupe_test(http_pages_test ACTORS
  SOURCES console_core_test.cpp console_routes_test.cpp http_pages_test.cpp http_query_test.cpp page_core_test.cpp
  LINKS troupe_http_pages troupe_node_setup)

if(TARGET troupe)
  troupe_python_test(require_leader_calls SCRIPT require_leader_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
  troupe_python_test(service_log SCRIPT service_log_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS COST 15)
endif()
