troupe_test(lab_core_test ACTORS SOURCES checkers_test.cpp links_test.cpp node_life_test.cpp LINKS troupe_lab)

if(TROUPE_SANITIZE MATCHES undefined)
  # For a spawn without arguments, CAF binds a reference to a null pointer to an empty tuple.
  set_source_files_properties(node_life_test.cpp PROPERTIES COMPILE_OPTIONS -fno-sanitize=null)
endif()
