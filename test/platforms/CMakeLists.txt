# Each chroot takes 1 to 2 GB, and each build compiles the programs again.
set(trees ${CMAKE_CURRENT_BINARY_DIR}/trees)
foreach(name debian13 sid clang arm64)
  troupe_python_test(platform_${name} SCRIPT build_test.py ARGUMENTS ${trees} ${name}
    LABELS long TIMEOUT 5400 SERIAL DOWNLOADS)
  set_tests_properties(platform_${name} PROPERTIES FIXTURES_SETUP tree_${name})
  list(APPEND fixtures tree_${name})
endforeach()

foreach(name debian13 arm64)
  troupe_python_test(platform_${name}_suite SCRIPT suite_test.py ARGUMENTS ${trees} ${name}
    LABELS long TIMEOUT 14400 SERIAL DOWNLOADS)
  set_tests_properties(platform_${name}_suite PROPERTIES FIXTURES_REQUIRED tree_${name})
endforeach()

troupe_python_test(platform_mixed_cluster SCRIPT mixed_cluster_test.py
  ARGUMENTS ${trees} $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> LABELS long TIMEOUT 3600 SERIAL DOWNLOADS)
set_tests_properties(platform_mixed_cluster PROPERTIES FIXTURES_REQUIRED "tree_debian13;tree_arm64")

add_test(NAME platform_remove COMMAND ${CMAKE_COMMAND} -E rm -rf ${trees})
set_tests_properties(platform_remove PROPERTIES FIXTURES_CLEANUP "${fixtures}" LABELS long)

troupe_python_test(platform_dependencies SCRIPT dependencies_test.py ARGUMENTS ${CMAKE_COMMAND})
troupe_python_test(platform_fips SCRIPT fips_test.py ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl>
  LABELS long TIMEOUT 1800 DOWNLOADS)
