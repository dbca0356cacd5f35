# Whole-system tests are Python scripts that speak the wire protocol.
set(TROUPE_PYTHON ${PROJECT_SOURCE_DIR}/test/python)
# Finds etcd when a test runs, so configuring does not need it and ETCD_BIN needs no reconfiguration.
set(ETCD_PROGRAM ${CMAKE_CURRENT_LIST_DIR}/etcd)

# troupe_python_test(NAME SCRIPT file.py [ARGUMENTS ...] [MEMBERS n] [DOWNLOADS] [options of troupe_test_properties])
# The default label is `process`, or `smoke` for a test in TROUPE_SMOKE_TESTS.
# MEMBERS: the server is a follower in a cluster of n (server_process.served_by).
# DOWNLOADS: it may use the network, so it gets no namespace of its own.
# A script that cannot run on this machine prints the reason as its last line and exits with 77.
function(troupe_python_test name)
  cmake_parse_arguments(ARG "WAITS;SERIAL;DOWNLOADS" "SCRIPT;MEMBERS;LABELS;TIMEOUT;COST" "ARGUMENTS" ${ARGN})
  set(launcher ${TROUPE_TEST_LAUNCHER})
  if(ARG_DOWNLOADS)
    set(launcher ${TROUPE_ONLINE_LAUNCHER})
  endif()
  add_test(NAME ${name} COMMAND ${launcher} ${TROUPE_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${ARG_SCRIPT} ${ARG_ARGUMENTS})
  set(label process)
  if(name IN_LIST TROUPE_SMOKE_TESTS)
    set(label smoke)
    set_property(GLOBAL APPEND PROPERTY TROUPE_REGISTERED_SMOKE_TESTS ${name})
    string(REGEX MATCHALL "TARGET_FILE:[^>]+" programs "${ARG_ARGUMENTS}")
    list(TRANSFORM programs REPLACE "TARGET_FILE:" "")
    add_dependencies(smoke_tests ${programs})
  endif()
  troupe_test_properties(properties ${label} ${ARGN})
  set_tests_properties(${name} PROPERTIES ${properties} SKIP_RETURN_CODE 77)
  if(ARG_MEMBERS)
    set_tests_properties(${name} PROPERTIES ENVIRONMENT MEMBERS=${ARG_MEMBERS})
  endif()
endfunction()
