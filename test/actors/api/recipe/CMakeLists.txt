troupe_python_test(recipes SCRIPT recipes_test.py ARGUMENTS $<TARGET_FILE:troupe> ${ETCD_PROGRAM} WAITS COST 10)
troupe_python_test(recipes_on_a_follower SCRIPT recipes_test.py ARGUMENTS $<TARGET_FILE:troupe> ${ETCD_PROGRAM}
  MEMBERS 3 WAITS COST 20)
