# Without the preload library where a sanitizer's runtime has to come first.
set(power_cuts --power-cuts 5 --preload $<TARGET_FILE:unsynced>)
set(power_cuts_long --power-cuts 20 --preload $<TARGET_FILE:unsynced>)
if(TROUPE_SANITIZE)
  set(power_cuts)
  set(power_cuts_long)
else()
  troupe_python_test(crash_self_test SCRIPT crash_self_test.py ARGUMENTS --preload $<TARGET_FILE:unsynced>
    LABELS release)
  troupe_python_test(crash_on_a_lying_disk SCRIPT crash_test.py
    ARGUMENTS --server $<TARGET_FILE:troupe> --rounds 0 ${power_cuts} --ignore-syncs LABELS release)
endif()

troupe_python_test(crash SCRIPT crash_test.py
  ARGUMENTS --server $<TARGET_FILE:troupe> --rounds 10 ${power_cuts} COST 15)
troupe_python_test(crash_long SCRIPT crash_test.py
  ARGUMENTS --server $<TARGET_FILE:troupe> --rounds 50 --seed 100 ${power_cuts_long} LABELS long TIMEOUT 900)
