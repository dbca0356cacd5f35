troupe_python_test(deploy_cluster SCRIPT cluster_script_test.py
  ARGUMENTS ${PROJECT_SOURCE_DIR}/deploy/cluster $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> WAITS)
troupe_python_test(deploy_packages SCRIPT packages_test.py ARGUMENTS ${PROJECT_SOURCE_DIR} LABELS unit)
