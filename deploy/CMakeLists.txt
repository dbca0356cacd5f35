# What `cmake --install` adds to the programs.
include(GNUInstallDirs)
install(FILES ${PROJECT_SOURCE_DIR}/README.md ${PROJECT_SOURCE_DIR}/LICENSE ${PROJECT_SOURCE_DIR}/CONTRIBUTING.md
  DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(DIRECTORY ${PROJECT_SOURCE_DIR}/docs DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(FILES ${PROJECT_SOURCE_DIR}/storage/format.md DESTINATION ${CMAKE_INSTALL_DOCDIR}/storage)
install(FILES troupe.service DESTINATION lib/systemd/system)
include(cmake/Package.cmake)
