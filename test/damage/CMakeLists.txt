set(programs $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl>)

add_library(failing_reads MODULE failing_reads.c)
set_target_properties(failing_reads PROPERTIES UNITY_BUILD OFF)
target_compile_options(failing_reads PRIVATE ${TROUPE_WARNINGS} -fno-sanitize=all)

troupe_python_test(damage_lone_member SCRIPT lone_member_test.py ARGUMENTS ${programs} WAITS COST 20)
troupe_python_test(damage_cluster SCRIPT cluster_test.py ARGUMENTS ${programs} WAITS COST 40)
troupe_python_test(damage_log_tail SCRIPT log_tail_test.py ARGUMENTS ${programs} WAITS COST 20)
troupe_python_test(damage_other_programs SCRIPT other_programs_test.py ARGUMENTS ${programs} WAITS COST 20)
if(NOT TROUPE_SANITIZE)
  troupe_python_test(damage_read_errors SCRIPT read_errors_test.py
    ARGUMENTS ${programs} $<TARGET_FILE:failing_reads> WAITS COST 40)
endif()
troupe_python_test(damage_seeds SCRIPT seeded_test.py ARGUMENTS ${programs} 1 16 COST 40)
troupe_python_test(damage_seeds_long SCRIPT seeded_test.py ARGUMENTS ${programs} 1 2000 LABELS long TIMEOUT 14400)
