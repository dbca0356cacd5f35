set(programs $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe>)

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
troupe_python_test(backup_random_faults SCRIPT random_faults_test.py ARGUMENTS ${programs} -k sample COST 8)
troupe_python_test(backup_random_faults_long SCRIPT random_faults_test.py ARGUMENTS ${programs} -k 50_revisions
  LABELS long TIMEOUT 1800)
