# Flags, environment and configuration file: plain values, no CAF, so that tests need no node.
troupe_library(troupe_options COLD
  SOURCES command_line.cpp config_file.cpp default_values.cpp deprecated_flags.cpp environment.cpp flag_set.cpp
    flag_table.cpp help.cpp log_options.cpp memory_budget.cpp nearest.cpp problem_list.cpp server_options.cpp
    settings.cpp value.cpp yaml_document.cpp
  ALONE checks.cpp discovery_options.cpp relay_flags.cpp relay_options.cpp transport_security.cpp
  LINKS troupe_log troupe_messages troupe_peer_door troupe_resources)
target_link_libraries(troupe_options PRIVATE Boost::program_options fmt::fmt nlohmann_json::nlohmann_json
  PkgConfig::troupe_yaml)

# Finds the initial cluster, or a relay's endpoints, before the launch.
troupe_library(troupe_discovery COLD
  SOURCES discovery.cpp srv_discovery.cpp v3_discovery.cpp
  LINKS troupe_client_core troupe_client_grpc troupe_node_core troupe_options fmt::fmt)

# The commit is looked up at each build; the first pass only puts the versions in.
set(version_source ${CMAKE_CURRENT_BINARY_DIR}/version.cpp)
set(GIT_COMMIT @GIT_COMMIT@)
configure_file(version.cpp.in ${version_source}.in @ONLY)
add_custom_target(troupe_git_commit
  COMMAND ${CMAKE_COMMAND} -DREPOSITORY=${PROJECT_SOURCE_DIR} -DSOURCE=${version_source}.in
    -DTARGET=${version_source} -P ${PROJECT_SOURCE_DIR}/deploy/cmake/GitCommit.cmake
  BYPRODUCTS ${version_source}
  VERBATIM)

add_executable(troupe allocator.cpp main.cpp serve.cpp ${version_source})
add_dependencies(troupe troupe_git_commit)
target_compile_options(troupe PRIVATE ${TROUPE_WARNINGS})
target_link_libraries(troupe PRIVATE troupe_options troupe_node_core troupe_node_allocator troupe_host_log troupe_relay
  troupe_log_rotation troupe_discovery troupe_console_files fmt::fmt PkgConfig::troupe_systemd)
install(TARGETS troupe)
