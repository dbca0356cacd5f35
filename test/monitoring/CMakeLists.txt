troupe_python_test(monitoring_alerts SCRIPT alerts_test.py ARGUMENTS ${PROJECT_SOURCE_DIR}/deploy/monitoring/alerts.yml)
troupe_python_test(monitoring_names SCRIPT names_test.py ARGUMENTS ${PROJECT_SOURCE_DIR} $<TARGET_FILE:troupe>
  $<TARGET_FILE:troupectl>)
