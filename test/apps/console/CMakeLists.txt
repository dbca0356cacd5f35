troupe_python_test(console_page SCRIPT console_test.py COST 60 TIMEOUT 900 ARGUMENTS $<TARGET_FILE:troupe>)
