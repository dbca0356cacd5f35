troupe_test_program(check_history SOURCES check_history.cpp LINKS history_reader)
set(checker --checker $<TARGET_FILE:check_history>)

# These run against etcd to test the checker itself.
set(etcd --server ${ETCD_PROGRAM} --server-flag=--pre-vote --ttl-flaw)
set(preload --preload $<TARGET_FILE:unsynced>)
set(power_cuts --troupe $<TARGET_FILE:troupe> ${preload})
if(TROUPE_SANITIZE) # whose runtime has to come before any preload library
  set(preload)
  set(power_cuts)
endif()
troupe_python_test(faults_self_test SCRIPT faults_self_test.py ARGUMENTS ${checker} ${power_cuts} LABELS release)
troupe_python_test(faults_on_etcd_long SCRIPT faults_test.py ARGUMENTS ${etcd} ${checker} --long
  LABELS long TIMEOUT 1800)
troupe_python_test(leader_kill_short SCRIPT leader_kill
  ARGUMENTS --server ${ETCD_PROGRAM} --server-flag=--pre-vote ${checker}
    --rounds 2 --heartbeat-ms 50 --election-ms 500 LABELS long)

set(troupe --server $<TARGET_FILE:troupe> ${checker})
troupe_python_test(faults SCRIPT faults_test.py ARGUMENTS ${troupe} ${preload} COST 40)
troupe_python_test(faults_long SCRIPT faults_test.py ARGUMENTS ${troupe} ${preload} --long
  LABELS long TIMEOUT 1800)
troupe_python_test(faults_lease_reads SCRIPT faults_test.py
  ARGUMENTS ${troupe} --server-flag=--leader-lease-reads --long LABELS long TIMEOUT 1800)

troupe_python_test(faults_peer_links SCRIPT peer_links_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
troupe_python_test(faults_watch_moves SCRIPT watch_moves_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
troupe_python_test(faults_priority SCRIPT priority_test.py ARGUMENTS $<TARGET_FILE:troupe> LABELS long WAITS)
set(overload SCRIPT overload_test.py ARGUMENTS $<TARGET_FILE:troupe>)
troupe_python_test(faults_slow_majority ${overload} SlowMajority LABELS long)
troupe_python_test(faults_slow_links ${overload} SlowLinks WAITS)
troupe_python_test(faults_watch_across_restart ${overload} Restart WAITS)
if(NOT TROUPE_SANITIZE)
  troupe_python_test(faults_lagging_follower ${overload} SlowLog ${preload} LABELS long)
  troupe_python_test(faults_partial SCRIPT partial_faults_test.py
    ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:unsynced> $<TARGET_FILE:check_history>
      hung_log hung_store slow_log slow_store no_egress no_ingress pause lost_volume
    LABELS long TIMEOUT 1800 DOWNLOADS)
endif()

add_executable(slow_syncs slow_syncs.c)
set_target_properties(slow_syncs PROPERTIES UNITY_BUILD OFF)
target_compile_options(slow_syncs PRIVATE ${TROUPE_WARNINGS} -fno-sanitize=all)
set(shared_trouble SCRIPT shared_trouble_test.py ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:slow_syncs>)
troupe_python_test(faults_shared_trouble ${shared_trouble} Quick WAITS COST 50)
troupe_python_test(faults_slowest_disks ${shared_trouble} SlowestDisks LABELS long WAITS TIMEOUT 1800)

set(neighbours SCRIPT availability_judge
  ARGUMENTS --family neighbours --troupe $<TARGET_FILE:troupe> --etcd ${ETCD_PROGRAM})
troupe_python_test(faults_neighbours ${neighbours} 1 10 COST 20)
troupe_python_test(faults_neighbours_long ${neighbours} 1 100 LABELS long TIMEOUT 1800)

set(pair SCRIPT pair_test.py ARGUMENTS
  $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> $<TARGET_FILE:check_history> $<TARGET_FILE:unsynced>)
troupe_python_test(faults_pair ${pair} sample stale_member COST 15)
troupe_python_test(faults_pair_long ${pair}
  single_faults double_faults member_and_witness damaged_record damaged_record_and_stale_member
  slow_or_absent_witness no_ingress leases LABELS long TIMEOUT 1800)
troupe_python_test(kube_apiserver_pair ${pair} kubernetes LABELS long TIMEOUT 1800)
if(NOT TROUPE_SANITIZE)
  troupe_python_test(faults_pair_disks ${pair} hung_log hung_store LABELS long)
endif()

# They check that the history stays linearizable; the failover times are only printed.
troupe_python_test(leader_kill_default SCRIPT leader_kill ARGUMENTS ${troupe} LABELS long TIMEOUT 1800)
troupe_python_test(leader_kill_fast SCRIPT leader_kill
  ARGUMENTS ${troupe} --heartbeat-ms 20 --election-ms 200 LABELS long TIMEOUT 1800)
troupe_python_test(leader_transfer SCRIPT leader_kill ARGUMENTS ${troupe} --transfer --rounds 20
  LABELS long)
