# What `cmake --install` adds to the programs.
include(GNUInstallDirs)
install(FILES ${PROJECT_SOURCE_DIR}/README.md ${PROJECT_SOURCE_DIR}/LICENSE ${PROJECT_SOURCE_DIR}/NOTICE
  ${PROJECT_SOURCE_DIR}/CHANGELOG.md ${PROJECT_SOURCE_DIR}/CONTRIBUTING.md ${PROJECT_SOURCE_DIR}/SECURITY.md
  DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(DIRECTORY ${PROJECT_SOURCE_DIR}/docs DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(FILES ${PROJECT_SOURCE_DIR}/storage/format.md DESTINATION ${CMAKE_INSTALL_DOCDIR}/storage)
install(FILES troupe.service troupe-backup.service DESTINATION lib/systemd/system)
install(FILES troupe.sysusers DESTINATION lib/sysusers.d RENAME troupe.conf)
install(CODE [[message(STATUS "The systemd units need their users. Before you start or restart one, run as root:\n"
  "     SYSTEMD_NSS_DYNAMIC_BYPASS=1 systemd-sysusers && systemctl daemon-reload")]])
# monitoring/alerts.yml is a link to the chart's file.
install(FILES helm/troupe/files/alerts.yml monitoring/dashboard.json DESTINATION ${CMAKE_INSTALL_DATADIR}/troupe/monitoring)
include(cmake/Package.cmake)

# Builds what `cmake --install` needs, without the tests.
add_custom_target(troupe_installed)
add_dependencies(troupe_installed ${libraries} troupe_client_shared)
if(TROUPE_PROGRAMS)
  add_dependencies(troupe_installed troupe troupectl troupe-bench troupe-lab)
endif()
