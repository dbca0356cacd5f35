troupe_test(troupectl_test SOURCES *_test.cpp ALONE auth_test.cpp dispatch_test.cpp LINKS troupe_ctl)

troupe_python_test(troupectl_tour SCRIPT tour_test.py ARGUMENTS $<TARGET_FILE:troupectl> ${ETCD_PROGRAM} LABELS long)
troupe_python_test(troupectl_tour_of_node SCRIPT tour_test.py ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe>
  LABELS release)
troupe_python_test(troupectl_together SCRIPT together_test.py ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe>
  WAITS COST 35)
troupe_python_test(troupectl_together_beside_etcd SCRIPT together_test.py
  ARGUMENTS $<TARGET_FILE:troupectl> ${ETCD_PROGRAM} LABELS long)
troupe_python_test(troupectl_endpoints SCRIPT endpoints_test.py ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe>
  WAITS COST 15)
troupe_python_test(troupectl_endpoints_beside_etcd SCRIPT endpoints_test.py ARGUMENTS $<TARGET_FILE:troupectl> ${ETCD_PROGRAM}
  LABELS long)
troupe_python_test(troupectl_added SCRIPT added_test.py ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe>
  WAITS COST 15)
troupe_python_test(troupectl_added_beside_etcd SCRIPT added_test.py ARGUMENTS $<TARGET_FILE:troupectl> ${ETCD_PROGRAM}
  LABELS long)
troupe_python_test(troupectl_snapshot SCRIPT snapshot_test.py
  ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe> ${ETCD_PROGRAM} WAITS COST 20)
foreach(topic authors connection downgrade du import large_input listing members quota top undo)
  troupe_python_test(troupectl_${topic} SCRIPT ${topic}_test.py ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe>
    WAITS COST 5)
endforeach()
foreach(topic auth auth_tour tls)
  troupe_python_test(troupectl_${topic} SCRIPT ${topic}_test.py ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe>
    WAITS COST 20)
  troupe_python_test(troupectl_${topic}_beside_etcd SCRIPT ${topic}_test.py
    ARGUMENTS $<TARGET_FILE:troupectl> ${ETCD_PROGRAM} LABELS long)
endforeach()
troupe_python_test(troupectl_statefulset SCRIPT statefulset_test.py
  ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe> Hooks Scaling Rollout WAITS COST 10)
troupe_python_test(troupectl_statefulset_outages SCRIPT statefulset_test.py
  ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe> Outages Pair LABELS long)
troupe_python_test(troupectl_undo_beside_etcd SCRIPT undo_test.py ARGUMENTS $<TARGET_FILE:troupectl> ${ETCD_PROGRAM}
  LABELS long)
troupe_python_test(troupectl_status SCRIPT status_test.py
  ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe> Members Store WAITS COST 12)
troupe_python_test(troupectl_status_outages SCRIPT status_test.py
  ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe> Outages LABELS long)
set(programs $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe>)
troupe_python_test(troupectl_status_pair SCRIPT status_test.py ARGUMENTS ${programs} -k commits_alone WAITS COST 10)
troupe_python_test(troupectl_status_pair_long SCRIPT status_test.py ARGUMENTS ${programs} Pair LABELS long)
troupe_python_test(troupectl_advice SCRIPT advice_test.py ARGUMENTS ${programs} WAITS COST 30)
troupe_python_test(undo_with_quotas SCRIPT undo_quota_test.py ARGUMENTS ${programs} Cases Model WAITS COST 25)
troupe_python_test(undo_with_quotas_long SCRIPT undo_quota_test.py ARGUMENTS ${programs} LongModel LABELS long)
troupe_python_test(leader_priority SCRIPT priority_test.py ARGUMENTS ${programs} Settings WAITS COST 10)
troupe_python_test(leader_priority_long SCRIPT priority_test.py ARGUMENTS ${programs} Preferred LABELS long TIMEOUT 1800)
if(NOT TROUPE_SANITIZE)
  set_property(TEST troupectl_status_outages APPEND PROPERTY ENVIRONMENT LIBUNSYNCED=$<TARGET_FILE:unsynced>)
endif()
