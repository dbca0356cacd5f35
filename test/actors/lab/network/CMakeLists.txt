troupe_test(lab_network_test ACTORS SOURCES disk_test.cpp serve_test.cpp LINKS troupe_lab)

troupe_python_test(lab_serve_test SCRIPT serve_test.py WAITS
  ARGUMENTS $<TARGET_FILE:paxos> $<TARGET_FILE:lab_network_test>)
troupe_python_test(lab_default_addresses_test SCRIPT default_addresses_test.py WAITS ARGUMENTS $<TARGET_FILE:paxos>)
set_tests_properties(lab_default_addresses_test PROPERTIES SKIP_RETURN_CODE 77)

if(TROUPE_SANITIZE MATCHES undefined)
  # For a spawn without arguments, CAF binds a reference to a null pointer to an empty tuple.
  set_source_files_properties(serve_test.cpp PROPERTIES COMPILE_OPTIONS -fno-sanitize=null)
endif()
