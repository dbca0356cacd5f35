troupe_test(troupe_options_test
  SOURCES *_test.cpp ALONE relay_options_test.cpp transport_security_test.cpp
  LINKS troupe_options)
target_compile_definitions(troupe_options_test PRIVATE
  ETCD_FLAGS="${CMAKE_CURRENT_SOURCE_DIR}/etcd_flags.tsv"
  CONFIGURATION_PAGE="${PROJECT_SOURCE_DIR}/docs/reference/flags.md")

troupe_python_test(troupe_watch SCRIPT watch_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
troupe_python_test(troupe_watch_on_a_follower SCRIPT watch_test.py ARGUMENTS $<TARGET_FILE:troupe> MEMBERS 3
  WAITS COST 15)
troupe_python_test(troupe_maintenance SCRIPT maintenance_test.py ARGUMENTS $<TARGET_FILE:troupe>)
troupe_python_test(troupe_cluster SCRIPT cluster_test.py
  ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> WAITS COST 35)
troupe_python_test(troupe_cluster_maintenance SCRIPT cluster_maintenance_test.py
  ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> WAITS COST 15)
troupe_python_test(troupe_leader_change SCRIPT leader_change_test.py ARGUMENTS $<TARGET_FILE:troupe> COST 45)
troupe_python_test(troupe_snapshot SCRIPT snapshot_test.py ARGUMENTS $<TARGET_FILE:troupe> COST 35)
troupe_python_test(troupe_peers SCRIPT peers_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS COST 25)
troupe_python_test(troupe_peer_port SCRIPT peer_port_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS COST 12)
troupe_python_test(troupe_rejoin SCRIPT rejoin_test.py
  ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> Basic WAITS COST 15)
troupe_python_test(troupe_rejoin_long SCRIPT rejoin_test.py
  ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> Long LABELS long)
troupe_python_test(troupe_witness SCRIPT witness_test.py
  ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> Basic WAITS COST 20)
troupe_python_test(troupe_witness_long SCRIPT witness_test.py
  ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> Client Procedures LABELS long TIMEOUT 1200)
set(steps SCRIPT operator_steps_test.py ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl>)
troupe_python_test(troupe_operator_steps ${steps} Directory Force
  Pair.test_undo_at_the_witness_lets_no_stale_member_lead WAITS COST 20)
troupe_python_test(troupe_operator_steps_long ${steps} Pair Witness LABELS long TIMEOUT 1200)
troupe_python_test(pair_upgrade ${steps} Upgrade LABELS release SERIAL TIMEOUT 7200)
troupe_python_test(troupe_tls_cluster SCRIPT tls_cluster_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS COST 20)
troupe_python_test(troupe_v3_discovery SCRIPT v3_discovery_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS COST 20)
troupe_python_test(troupe_srv_discovery SCRIPT srv_discovery_test.py
  ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> WAITS COST 20)
troupe_python_test(troupe_limits SCRIPT limits_test.py
  ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe> SmallLimits COST 15)
troupe_python_test(troupe_limits_requests SCRIPT limits_test.py
  ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe> Requests LABELS release)
troupe_python_test(troupe_limits_long SCRIPT limits_test.py
  ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe> LargestRequests LargeLimits LABELS long SERIAL TIMEOUT 3600)
troupe_python_test(troupe_kubeadm SCRIPT kubeadm_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
set(rollback SCRIPT kubeadm_rollback_test.py ARGUMENTS $<TARGET_FILE:troupe>)
troupe_python_test(troupe_kubeadm_rollback ${rollback} Rollback Layout WAITS COST 25)
troupe_python_test(troupe_kubeadm_rollback_to_release ${rollback} FromRelease LABELS release TIMEOUT 7200)
troupe_python_test(troupe_advice SCRIPT advice_test.py ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl>
  WAITS COST 30)
troupe_python_test(troupe_rotation SCRIPT rotation_test.py ARGUMENTS $<TARGET_FILE:troupe> COST 10)
troupe_python_test(troupe_program SCRIPT program_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
troupe_python_test(troupe_service SCRIPT service_test.py ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> WAITS)
if(TROUPE_CONSOLE)
  troupe_python_test(troupe_console_routes SCRIPT console_routes_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
endif()
troupe_python_test(troupe_preflight SCRIPT preflight_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
troupe_python_test(troupe_3_7_additions SCRIPT etcd_3_7_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
troupe_python_test(troupe_configuration SCRIPT configuration_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)

troupe_test_program(spoil_state SOURCES spoil_state.cpp LINKS troupe_storage)
troupe_python_test(troupe_quarantine SCRIPT quarantine_test.py
  ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:spoil_state> $<TARGET_FILE:troupectl> WAITS COST 30)
troupe_python_test(troupe_volumes SCRIPT volumes_test.py
  ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> $<TARGET_FILE:spoil_state> WAITS COST 15)
troupe_python_test(troupe_etcd_data SCRIPT etcd_data_test.py
  ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> ${ETCD_PROGRAM} WAITS)

# A preload library cannot be loaded before a sanitizer's runtime.
if(NOT TROUPE_SANITIZE)
  add_library(fake_dns MODULE fake_dns.c)
  set_target_properties(fake_dns PROPERTIES C_STANDARD 11 UNITY_BUILD OFF)
  target_compile_options(fake_dns PRIVATE ${TROUPE_WARNINGS})
  target_link_libraries(fake_dns PRIVATE ${CMAKE_DL_LIBS})
  troupe_python_test(troupe_dns SCRIPT dns_test.py
    ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> $<TARGET_FILE:fake_dns> WAITS COST 20)
  troupe_python_test(troupe_write_stall SCRIPT write_stall_test.py
    ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:unsynced> WAITS COST 45)
endif()
# A sanitizer's shadow memory counts as resident.
if(NOT TROUPE_SANITIZE)
  troupe_python_test(troupe_memory SCRIPT memory_test.py ARGUMENTS $<TARGET_FILE:troupe> Sample COST 15)
  troupe_python_test(troupe_memory_long SCRIPT memory_test.py ARGUMENTS $<TARGET_FILE:troupe> Full LABELS long TIMEOUT 1800)
endif()
troupe_python_test(troupe_field_faults SCRIPT field_faults_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS COST 15)
troupe_python_test(troupe_wrong_settings SCRIPT wrong_settings_test.py
  ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> WAITS COST 25)
