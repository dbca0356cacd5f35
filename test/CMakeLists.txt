include(support/PythonTest.cmake)

# Warnings in test code are errors with the compiler that CI has. A newer one may warn about correct code.
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 17)
  list(APPEND TROUPE_WARNINGS -Werror)
endif()

# gRPC C++ is an independent check of Troupe's server and client, which do not use it.
# This macro matters only on Windows, and would invalidate the precompiled headers.
list(REMOVE_ITEM troupe_grpc++_CFLAGS_OTHER -DNOMINMAX)
# Debian's Abseil includes <ciso646>, which has a #warning.
set_property(TARGET PkgConfig::troupe_grpc++ PROPERTY INTERFACE_COMPILE_OPTIONS ${troupe_grpc++_CFLAGS_OTHER} -Wno-cpp)

# The tests that `test/run` runs without arguments: the unit tests of the core, and one process test for each feature of
# troupe and troupectl. They may need only the packages of packages.txt and the programs in their arguments, and neither
# root nor a download. None is SERIAL.
set(TROUPE_SMOKE_TESTS
  raft_test raft_cluster_test storage_test apply_test read_test api_test lease_test watch_test
  judge_recorded service_judge_recorded # KV and maintenance
  troupe_watch watch_resume leases recipes gateway_live v2_http remote_subscription # the other APIs
  troupe_program troupe_maintenance crash fair_service # one member
  troupe_cluster troupe_v3_discovery troupe_rejoin troupe_quarantine troupe_witness troupe_leader_change # clusters
  troupe_tls_cluster auth_judge_recorded # security
  relay_clients tcp_gateway
  troupectl_snapshot backup_restore backup_s3_errors backup_encryption troupectl_undo # recovery
  migration_command migration_live
  troupectl_status troupectl_top troupectl_du troupectl_listing # diagnosis
  docs_sessions)
if(TROUPE_CONSOLE)
  list(APPEND TROUPE_SMOKE_TESTS troupe_console_routes)
endif()

# Mirrors the source tree. Each folder registers its own tests; docs/internals/testing.md explains the labels.
foreach(folder support messages storage actors apps preload fuzz sim
    auth backup certificates judge v2 crash damage faults relay upgrade bench clients deploy migration monitoring docs package
    platforms)
  add_subdirectory(${folder})
endforeach()

if(CMAKE_CXX_FLAGS MATCHES --coverage)
  target_sources(troupe PRIVATE measure/dump_counters.cpp)
endif()

get_property(registered GLOBAL PROPERTY TROUPE_REGISTERED_SMOKE_TESTS)
list(REMOVE_ITEM TROUPE_SMOKE_TESTS ${registered})
if(TROUPE_SMOKE_TESTS)
  message(FATAL_ERROR "TROUPE_SMOKE_TESTS names tests that do not exist: ${TROUPE_SMOKE_TESTS}")
endif()

troupe_python_test(arrows SCRIPT arrows_test.py ARGUMENTS ${PROJECT_SOURCE_DIR} LABELS unit)
troupe_python_test(report_self_test SCRIPT support/report_test.py LABELS unit)

# The linter reads the compile commands of the release build.
if(PROJECT_BINARY_DIR STREQUAL "${PROJECT_SOURCE_DIR}/build/release")
  troupe_python_test(lint SCRIPT lint/run ARGUMENTS --nice LABELS lint TIMEOUT 7200 WAITS COST 10000 DOWNLOADS)
  troupe_python_test(lint_all SCRIPT lint/run ARGUMENTS --nice --all
    LABELS release TIMEOUT 14400 WAITS COST 10000 DOWNLOADS)
  troupe_python_test(lint_runner SCRIPT lint/run_test.py LABELS lint DOWNLOADS)
endif()
