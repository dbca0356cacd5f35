set(programs $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe>)

add_library(clock_offset MODULE clock_offset.c)
set_target_properties(clock_offset PROPERTIES UNITY_BUILD OFF)
target_compile_options(clock_offset PRIVATE ${TROUPE_WARNINGS} -fno-sanitize=all)

troupe_python_test(backup_run SCRIPT run_test.py ARGUMENTS ${programs} Run WAITS COST 10)
troupe_python_test(backup_restore SCRIPT restore_test.py ARGUMENTS ${programs} Restore WAITS COST 5)
troupe_python_test(backup_run_long SCRIPT run_test.py ARGUMENTS ${programs} LongRun LABELS long)
troupe_python_test(backup_of_b4b2afb SCRIPT run_test.py ARGUMENTS ${programs} Release LABELS release SERIAL TIMEOUT 7200)
troupe_python_test(backup_second_etcd SCRIPT ../judge/second_etcd.py
  ARGUMENTS ${CMAKE_CURRENT_SOURCE_DIR}/run_test.py ${programs} -k follows_etcd -k bases_taken LABELS release)
troupe_python_test(backup_every_file_damaged SCRIPT restore_test.py ARGUMENTS ${programs} EveryFile
  LABELS long TIMEOUT 1200)
troupe_python_test(backup_undo SCRIPT undo_test.py ARGUMENTS ${programs} Undo WAITS)
troupe_python_test(kube_apiserver_recovery SCRIPT undo_test.py ARGUMENTS ${programs} Kubernetes -v
  LABELS long TIMEOUT 900)
troupe_python_test(backup_s3_errors SCRIPT s3_test.py ARGUMENTS ${programs} OnMock WAITS)
troupe_python_test(backup_s3 SCRIPT s3_test.py ARGUMENTS ${programs} OnMinio -v LABELS release TIMEOUT 900)
set_property(TEST backup_s3 APPEND PROPERTY ENVIRONMENT TROUPECTL_TEST=$<TARGET_FILE:troupectl_test>)
troupe_python_test(backup_feed SCRIPT feed_test.py ARGUMENTS ${programs} Feed WAITS)
troupe_python_test(backup_feed_long SCRIPT feed_test.py ARGUMENTS ${programs} LongFeed LABELS long)
troupe_python_test(backup_random_faults SCRIPT random_faults_test.py ARGUMENTS ${programs} -k sample WAITS COST 15)
troupe_python_test(backup_random_times_long SCRIPT random_faults_test.py ARGUMENTS ${programs} -k 200_times
  LABELS long TIMEOUT 1800)
troupe_python_test(backup_random_faults_long SCRIPT random_faults_test.py ARGUMENTS ${programs} -k 50_revisions
  LABELS long TIMEOUT 1800)
troupe_python_test(backup_moments SCRIPT moments_test.py ARGUMENTS ${programs} Moments WAITS COST 10)
troupe_python_test(backup_moments_long SCRIPT moments_test.py ARGUMENTS ${programs} LongMoments LABELS long)
troupe_python_test(backup_protection SCRIPT protection_test.py ARGUMENTS ${programs} Protection WAITS COST 10)
troupe_python_test(backup_protection_long SCRIPT protection_test.py ARGUMENTS ${programs} LongProtection LABELS long)
troupe_python_test(backup_of_a849d676 SCRIPT run_test.py ARGUMENTS ${programs} FormatOne LABELS release SERIAL TIMEOUT 7200)
troupe_python_test(backup_encryption SCRIPT encryption_test.py ARGUMENTS ${programs} Encryption WAITS COST 10)
troupe_python_test(backup_merging SCRIPT merging_test.py ARGUMENTS ${programs} Merging COST 10)
troupe_python_test(backup_encryption_s3 SCRIPT encryption_test.py ARGUMENTS ${programs} OnMinio -v LABELS release TIMEOUT 900)
troupe_python_test(backup_merging_s3 SCRIPT merging_test.py ARGUMENTS ${programs} OnMinio -v LABELS release TIMEOUT 900)
