# The install component `development`: static libraries, headers and the CMake package.
include(CMakePackageConfigHelpers)

troupe_linked_items(libraries ${TROUPE_PUBLIC_TARGETS})
list(FILTER libraries INCLUDE REGEX "^troupe_")
foreach(library IN LISTS libraries)
  if(NOT library IN_LIST TROUPE_PUBLIC_TARGETS)
    string(REGEX REPLACE "^troupe_" "detail_" name ${library})
    set_target_properties(${library} PROPERTIES EXPORT_NAME ${name})
  endif()
endforeach()
install(TARGETS ${libraries} EXPORT troupe
  ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR}/troupe COMPONENT development
  INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} ${CMAKE_INSTALL_INCLUDEDIR}/troupe/detail)

install(SCRIPT ${CMAKE_CURRENT_LIST_DIR}/InstallHeaders.cmake
  CODE "troupe_install_headers([[${PROJECT_SOURCE_DIR}]] [[${CMAKE_INSTALL_INCLUDEDIR}]])" COMPONENT development)

set(package_directory ${CMAKE_INSTALL_LIBDIR}/cmake/troupe)
# Later releases keep the documented headers and targets working.
write_basic_package_version_file(troupe-config-version.cmake COMPATIBILITY AnyNewerVersion)
set(package_files troupe-config.cmake Dependencies.cmake FindCAF.cmake LinkCheck.cmake)
list(TRANSFORM package_files PREPEND ${CMAKE_CURRENT_LIST_DIR}/)
file(CONFIGURE OUTPUT troupe-built-with.cmake CONTENT "set(troupe_built_protobuf_number ${troupe_protobuf_number})\n")
install(FILES ${package_files} ${CMAKE_CURRENT_BINARY_DIR}/troupe-config-version.cmake
  ${CMAKE_CURRENT_BINARY_DIR}/troupe-built-with.cmake
  DESTINATION ${package_directory} COMPONENT development)
install(EXPORT troupe NAMESPACE troupe:: FILE troupe-targets.cmake
  DESTINATION ${package_directory} COMPONENT development)
