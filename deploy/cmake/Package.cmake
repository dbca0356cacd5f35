# The install component `development`: static libraries, headers and the CMake package.
include(CMakePackageConfigHelpers)

# Sets OUT to the given targets and to all of Troupe's targets that they link, directly or not.
function(troupe_link_closure out)
  set(pending ${ARGN})
  set(found)
  while(pending)
    list(POP_FRONT pending target)
    list(APPEND found ${target})
    # Private links are listed too, inside $<LINK_ONLY:>.
    get_property(links TARGET ${target} PROPERTY INTERFACE_LINK_LIBRARIES)
    list(TRANSFORM links REPLACE "^\\$<LINK_ONLY:(.*)>$" "\\1")
    list(FILTER links INCLUDE REGEX "^troupe_")
    list(APPEND pending ${links})
    list(REMOVE_ITEM pending ${found})
  endwhile()
  set(${out} ${found} PARENT_SCOPE)
endfunction()

troupe_link_closure(libraries ${TROUPE_PUBLIC_TARGETS})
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
# Later releases keep the released headers and targets working.
write_basic_package_version_file(troupe-config-version.cmake COMPATIBILITY AnyNewerVersion)
set(package_files troupe-config.cmake Dependencies.cmake FindCAF.cmake LinkCheck.cmake ReleasedNames.cmake)
list(TRANSFORM package_files PREPEND ${CMAKE_CURRENT_LIST_DIR}/)
file(CONFIGURE OUTPUT troupe-built-with.cmake CONTENT "set(troupe_built_protobuf_number ${troupe_protobuf_number})\n")
install(FILES ${package_files} ${CMAKE_CURRENT_BINARY_DIR}/troupe-config-version.cmake
  ${CMAKE_CURRENT_BINARY_DIR}/troupe-built-with.cmake
  DESTINATION ${package_directory} COMPONENT development)
install(EXPORT troupe NAMESPACE troupe:: FILE troupe-targets.cmake
  DESTINATION ${package_directory} COMPONENT development)
