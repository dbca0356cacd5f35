troupe_python_test(judge_self_test SCRIPT judge_test.py LABELS release)
troupe_python_test(judge SCRIPT judge.py ARGUMENTS --right $<TARGET_FILE:troupe> --seeds 3 --steps 400 COST 10)
troupe_python_test(judge_more_seeds SCRIPT judge.py
  ARGUMENTS --right $<TARGET_FILE:troupe> --seed 4 --seeds 47 --steps 400 LABELS release)
troupe_python_test(judge_long SCRIPT judge.py ARGUMENTS --right $<TARGET_FILE:troupe> --seed 1000 --seeds 500
  LABELS long TIMEOUT 1800)

troupe_python_test(service_judge_self_test SCRIPT service_judge_test.py ARGUMENTS Equal Streams Rules
  LABELS release)
troupe_python_test(service_judge_self_test_planted SCRIPT service_judge_test.py ARGUMENTS Planted
  LABELS release)
troupe_python_test(service_judge SCRIPT service_judge.py
  ARGUMENTS --right $<TARGET_FILE:troupe> --seed 3 --seeds 3 --calls 150 COST 10)
troupe_python_test(service_judge_long SCRIPT service_judge.py
  ARGUMENTS --right $<TARGET_FILE:troupe> --seed 1000 --seeds 50 LABELS long TIMEOUT 1800)
troupe_python_test(judge_dialogues SCRIPT dialogues_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)

# Any member of a cluster answers as a single node does.
troupe_python_test(judge_cluster SCRIPT judge.py
  ARGUMENTS --right $<TARGET_FILE:troupe> --nodes 3 --seeds 2 --steps 200)
troupe_python_test(judge_cluster_long SCRIPT judge.py
  ARGUMENTS --right $<TARGET_FILE:troupe> --nodes 3 --seed 1000 --seeds 50 LABELS long TIMEOUT 1800)
troupe_python_test(service_judge_cluster_long SCRIPT service_judge.py
  ARGUMENTS --right $<TARGET_FILE:troupe> --nodes 3 --seed 1000 --seeds 30 LABELS long TIMEOUT 1800)

troupe_python_test(auth_judge SCRIPT auth_judge.py ARGUMENTS --right $<TARGET_FILE:troupe> --seeds 6 COST 10)
troupe_python_test(auth_judge_cluster SCRIPT auth_judge.py
  ARGUMENTS --right $<TARGET_FILE:troupe> --nodes 3 --seed 7 --seeds 2)
troupe_python_test(auth_judge_long SCRIPT auth_judge.py ARGUMENTS --right $<TARGET_FILE:troupe> --seed 1000 --seeds 300
  LABELS long TIMEOUT 1800)

# The default seeds against the recorded responses of the etcd version that Troupe reports.
set(recorded --right $<TARGET_FILE:troupe> --recorded)
troupe_python_test(judge_recorded SCRIPT judge.py ARGUMENTS ${recorded} --seeds 15 --steps 400 COST 15)
troupe_python_test(service_judge_recorded SCRIPT service_judge.py ARGUMENTS ${recorded} --seed 3 --seeds 3 --calls 150)
troupe_python_test(auth_judge_recorded SCRIPT auth_judge.py ARGUMENTS ${recorded} --seeds 6)
troupe_python_test(recording_self_test SCRIPT recording_test.py ARGUMENTS $<TARGET_FILE:troupe> LABELS release)

foreach(judge judge service_judge auth_judge)
  troupe_python_test(${judge}_second_etcd SCRIPT second_etcd.py
    ARGUMENTS ${CMAKE_CURRENT_SOURCE_DIR}/${judge}.py --right $<TARGET_FILE:troupe> --seeds 5 LABELS release TIMEOUT 900)
endforeach()

# A relay answers as the member behind it does.
set(behind_relay --right $<TARGET_FILE:troupe> --relay $<TARGET_FILE:troupe>)
troupe_python_test(service_judge_relay SCRIPT service_judge.py ARGUMENTS ${behind_relay} --seed 3 --seeds 2 --calls 150)
troupe_python_test(service_judge_relay_long SCRIPT service_judge.py ARGUMENTS ${behind_relay} --seed 1000 --seeds 30
  LABELS long TIMEOUT 1800)
troupe_python_test(judge_relay_long SCRIPT judge.py ARGUMENTS ${behind_relay} --seeds 20 --steps 400
  LABELS long TIMEOUT 1800)
