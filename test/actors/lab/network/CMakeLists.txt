troupe_python_test(lab_serve_test SCRIPT serve_test.py WAITS
  ARGUMENTS $<TARGET_FILE:paxos> $<TARGET_FILE:lab_test>)
troupe_python_test(lab_default_addresses_test SCRIPT default_addresses_test.py WAITS ARGUMENTS $<TARGET_FILE:paxos>)
