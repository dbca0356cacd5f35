troupe_test(lab_settings_test SOURCES *_test.cpp LINKS troupe_lab_parts)

set(lab SCRIPT cluster_test.py ARGUMENTS $<TARGET_FILE:troupe-lab>)
troupe_python_test(lab_cluster_command ${lab} Command Page WAITS COST 45)
troupe_python_test(lab_cluster_faults_sample ${lab} Faults.test_a_search_shrinks_the_faults_and_explains_them COST 20)
troupe_python_test(lab_cluster_faults ${lab} Faults LABELS release)
troupe_python_test(lab_cluster_searches ${lab} Searches LABELS long TIMEOUT 3600)
troupe_python_test(lab_cluster_go ${lab} Go LABELS long TIMEOUT 3600 DOWNLOADS)
