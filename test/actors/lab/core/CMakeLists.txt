troupe_test(lab_core_test ACTORS SOURCES checkers_test.cpp links_test.cpp node_life_test.cpp LINKS troupe_lab)
