set(troupe $<TARGET_FILE:troupe>)
troupe_python_test(v2_differential SCRIPT differential_test.py ARGUMENTS ${troupe} 1 WAITS COST 25)
troupe_python_test(v2_differential_cluster SCRIPT differential_test.py ARGUMENTS ${troupe} 3 10000 2 WAITS COST 40)
troupe_python_test(v2_durability SCRIPT durability_test.py ARGUMENTS ${troupe} $<TARGET_FILE:troupectl> WAITS COST 20)
