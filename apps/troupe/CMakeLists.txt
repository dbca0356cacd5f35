# Flags, the environment and the configuration file, as plain values.
set(main_sources gateway_command.cpp tcp_gateway.cpp
  allocator.cpp discovery.cpp main.cpp preflight.cpp serve.cpp srv_discovery.cpp v3_discovery.cpp
  rocksdb_crc32c.cpp thread_limit.cpp watchdog.cpp)
troupe_library(troupe_options COLD
  SOURCES *.cpp EXCEPT ${main_sources}
    ALONE checks.cpp discovery_options.cpp relay_flags.cpp relay_options.cpp transport_security.cpp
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

add_executable(troupe ${main_sources} ${version_source})
add_dependencies(troupe troupe_git_commit)
target_compile_options(troupe PRIVATE ${TROUPE_WARNINGS} ${TROUPE_COLD_OPTIMIZATION})
target_link_libraries(troupe PRIVATE troupe_options troupe_relay troupe_node_allocator troupe_console_files
  PkgConfig::troupe_systemd ${CMAKE_DL_LIBS})
install(TARGETS troupe)
