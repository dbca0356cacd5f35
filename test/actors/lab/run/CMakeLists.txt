troupe_test(lab_run_test ACTORS SOURCES campaign_test.cpp command_line_test.cpp seed_loop_test.cpp LINKS troupe_lab)
