# The targets that other projects link: troupe_NAME is troupe::NAME, in this build and in the installed package.
set(TROUPE_PUBLIC_TARGETS)
set(public_names client mesh node node_allocator watch_remote)
if(TROUPE_CLIENT_ONLY)
  set(public_names client)
endif()
# The lab is left out if Boost.Program_options is missing.
if(TARGET troupe_lab)
  list(APPEND public_names lab)
endif()
foreach(name IN LISTS public_names)
  list(APPEND TROUPE_PUBLIC_TARGETS troupe_${name})
  add_library(troupe::${name} ALIAS troupe_${name})
  set_target_properties(troupe_${name} PROPERTIES EXPORT_NAME ${name})
  target_compile_features(troupe_${name} INTERFACE cxx_std_23)
  target_compile_definitions(troupe_${name} INTERFACE ${TROUPE_LIBSTDCXX_MACROS})
  if(TROUPE_SANITIZE)
    target_link_options(troupe_${name} INTERFACE -fsanitize=${TROUPE_SANITIZE})
  endif()
endforeach()

include(${CMAKE_CURRENT_LIST_DIR}/LinkCheck.cmake)
if(NOT PROJECT_IS_TOP_LEVEL)
  troupe_linked_items(libraries troupe_client)
  list(FILTER libraries INCLUDE REGEX "^/")
  # A deferred call would read a variable in the other directory.
  cmake_language(EVAL CODE "cmake_language(DEFER DIRECTORY [[${CMAKE_SOURCE_DIR}]]
    CALL troupe_check_links [[${CMAKE_SOURCE_DIR}]] [[${libraries}]])")
endif()
