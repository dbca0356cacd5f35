# Flags, the environment and the configuration file, as plain values.
troupe_library(troupe_options QUICK
  SOURCES flags/*.cpp options/*.cpp
    ALONE options/checks.cpp options/discovery_options.cpp flags/relay_flags.cpp options/relay_options.cpp
      options/transport_security.cpp
  LINKS troupe_cli troupe_net)
target_link_libraries(troupe_options PRIVATE PkgConfig::troupe_yaml)

# The commit is looked up at each build; the first pass only puts the versions in.
set(version_source ${CMAKE_CURRENT_BINARY_DIR}/version.cpp)
set(GIT_COMMIT @GIT_COMMIT@)
if(TROUPE_PROFILE)
  set(build_kind ", profile-guided")
endif()
configure_file(version.cpp.in ${version_source}.in @ONLY)
add_custom_target(troupe_git_commit
  COMMAND ${CMAKE_COMMAND} -DREPOSITORY=${PROJECT_SOURCE_DIR} -DSOURCE=${version_source}.in
    -DTARGET=${version_source} -P ${PROJECT_SOURCE_DIR}/deploy/cmake/GitCommit.cmake
  BYPRODUCTS ${version_source}
  VERBATIM)

file(GLOB main_sources CONFIGURE_DEPENDS *.cpp discovery/*.cpp process/*.cpp)
add_executable(troupe ${main_sources} ${version_source})
add_dependencies(troupe troupe_git_commit)
target_compile_options(troupe PRIVATE ${TROUPE_WARNINGS} ${TROUPE_COLD_OPTIMIZATION})
target_link_libraries(troupe PRIVATE troupe_options troupe_relay troupe_client_core troupe_node_allocator
  troupe_console_files PkgConfig::troupe_systemd ${CMAKE_DL_LIBS})
# The linker keeps the first copy of each template. Objects precede libraries, so that is an optimized one.
if(TROUPE_COLD_OPTIMIZATION)
  foreach(name api edge raft peer apply storage_host read lease watch storage auth net scheduler client_transport)
    target_link_libraries(troupe PRIVATE $<TARGET_OBJECTS:troupe_${name}>)
  endforeach()
endif()
install(TARGETS troupe)
