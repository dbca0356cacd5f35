troupe_python_test(deploy_cluster SCRIPT cluster_script_test.py
  ARGUMENTS ${PROJECT_SOURCE_DIR}/deploy/cluster $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> WAITS)
troupe_python_test(deploy_restore SCRIPT restore_script_test.py ARGUMENTS $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe> WAITS)
troupe_python_test(deploy_scripts SCRIPT run_scripts_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
troupe_python_test(deploy_packages SCRIPT packages_test.py ARGUMENTS ${PROJECT_SOURCE_DIR} LABELS unit)

troupe_python_test(container_settings SCRIPT container_settings_test.py
  ARGUMENTS ${PROJECT_SOURCE_DIR}/deploy $<TARGET_FILE:troupe> ${PROJECT_VERSION} WAITS)
troupe_python_test(kubernetes_kustomize SCRIPT kustomize_test.py ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl>
  LABELS long TIMEOUT 2400 SERIAL DOWNLOADS)
troupe_python_test(helm_chart SCRIPT chart_test.py LABELS long)
foreach(cases Lifecycle Updates Reinstall Security Zones Pair Mistakes Previous)
  string(TOLOWER helm_${cases} name)
  troupe_python_test(${name} SCRIPT helm_test.py ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> ${cases}
    LABELS long TIMEOUT 2400 SERIAL DOWNLOADS)
endforeach()
# The first run builds the release from git history.
set_tests_properties(helm_previous PROPERTIES TIMEOUT 7200)

# image_from_source compiles the programs again, inside the image. The other tests run the image of image_build.
set(image ${CMAKE_CURRENT_BINARY_DIR}/image)
troupe_python_test(image_from_source SCRIPT image_build_test.py
  ARGUMENTS ${image}/from-source $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> FromSource
  LABELS long TIMEOUT 9000 SERIAL DOWNLOADS)
set_tests_properties(image_from_source PROPERTIES FIXTURES_REQUIRED image)
troupe_python_test(image_build SCRIPT image_build_test.py
  ARGUMENTS ${image} $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> FromPrograms LABELS long DOWNLOADS)
troupe_python_test(image_compose SCRIPT compose_test.py ARGUMENTS ${image} LABELS long TIMEOUT 900 DOWNLOADS)
add_test(NAME image_remove COMMAND ${CMAKE_COMMAND} -E rm -rf ${image})
set_tests_properties(image_build PROPERTIES FIXTURES_SETUP image)
set_tests_properties(image_compose PROPERTIES FIXTURES_REQUIRED image)
set_tests_properties(image_remove PROPERTIES FIXTURES_CLEANUP image LABELS long)
troupe_python_test(systemd_host SCRIPT systemd_host_test.py LABELS long TIMEOUT 900 DOWNLOADS)
troupe_python_test(kubeadm_cluster SCRIPT kubeadm_cluster_test.py ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl>
  LABELS long TIMEOUT 3600 SERIAL DOWNLOADS)

if(TROUPE_COLD_OPTIMIZATION)
  add_subdirectory(cold)
endif()
