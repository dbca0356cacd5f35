troupe_test(diagnostics_test ACTORS SOURCES *.cpp ALONE page_core_test.cpp LINKS troupe_node_core)
