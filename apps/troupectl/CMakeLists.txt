# The command line client.
troupe_library(troupe_ctl COLD
  SOURCES *.cpp EXCEPT main.cpp UNITS backup browse changes encryption etcdctl migrate repair statefulset target undo
    ALONE password.cpp etcdctl/auth_commands.cpp etcdctl/dialog.cpp etcdctl/member.cpp
  LINKS troupe_client_core troupe_mesh_keys troupe_node_core troupe_options)
target_link_libraries(troupe_ctl PUBLIC PkgConfig::troupe_curl PkgConfig::troupe_zstd prometheus-cpp::core)
target_compile_definitions(troupe_ctl PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")

add_executable(troupectl main.cpp)
target_compile_options(troupectl PRIVATE ${TROUPE_WARNINGS})
target_link_libraries(troupectl PRIVATE troupe_ctl troupe_node_allocator)
install(TARGETS troupectl)
