troupe_test(troupe_bench_test SOURCES *_test.cpp LINKS troupe_bench_parts lz4 PkgConfig::troupe_zstd)

set(programs $<TARGET_FILE:troupe-bench> $<TARGET_FILE:troupe> ${ETCD_PROGRAM})
troupe_python_test(troupe_bench_with_troupe SCRIPT program_test.py ARGUMENTS ${programs} Troupe Usage)
troupe_python_test(troupe_bench_with_etcd SCRIPT program_test.py ARGUMENTS ${programs} Etcd LABELS long)
troupe_python_test(troupe_bench_secure_with_troupe SCRIPT secure_test.py
  ARGUMENTS $<TARGET_FILE:troupe-bench> $<TARGET_FILE:troupe> WAITS)
troupe_python_test(troupe_bench_secure_with_etcd SCRIPT secure_test.py
  ARGUMENTS $<TARGET_FILE:troupe-bench> ${ETCD_PROGRAM} LABELS long)
troupe_python_test(troupe_bench_fleet SCRIPT fleet_test.py
  ARGUMENTS $<TARGET_FILE:troupe-bench> $<TARGET_FILE:troupe> WAITS)
