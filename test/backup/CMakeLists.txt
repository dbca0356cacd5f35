set(programs $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe>)

troupe_python_test(backup_run SCRIPT run_test.py ARGUMENTS ${programs} Run WAITS COST 10)
troupe_python_test(backup_restore SCRIPT restore_test.py ARGUMENTS ${programs} Restore WAITS COST 5)
troupe_python_test(backup_run_long SCRIPT run_test.py ARGUMENTS ${programs} LongRun LABELS long)
troupe_python_test(backup_every_file_damaged SCRIPT restore_test.py ARGUMENTS ${programs} EveryFile
  LABELS long TIMEOUT 1200)
