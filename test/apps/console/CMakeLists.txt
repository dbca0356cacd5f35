troupe_python_test(console_page_sample SCRIPT console_test.py COST 25 ARGUMENTS $<TARGET_FILE:troupe>)
foreach(topic changes cluster keys layout leases outage users values)
  troupe_python_test(console_page_${topic} SCRIPT ${topic}_test.py LABELS release TIMEOUT 900
    ARGUMENTS $<TARGET_FILE:troupe>)
endforeach()
