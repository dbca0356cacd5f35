# The command line client.
troupe_library(troupe_ctl COLD
  SOURCES *.cpp EXCEPT main.cpp UNITS backup browse changes encryption etcdctl migrate repair statefulset target undo
    ALONE password.cpp etcdctl/auth_commands.cpp etcdctl/dialog.cpp etcdctl/member.cpp
  LINKS troupe_client_core troupe_mesh_keys troupe_node_core troupe_options)
target_link_libraries(troupe_ctl PUBLIC PkgConfig::troupe_zstd prometheus-cpp::core ${CMAKE_DL_LIBS})
target_include_directories(troupe_ctl SYSTEM PRIVATE $<TARGET_PROPERTY:PkgConfig::troupe_curl,INTERFACE_INCLUDE_DIRECTORIES>)
target_compile_definitions(troupe_ctl PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")

add_executable(troupectl main.cpp)
target_compile_options(troupectl PRIVATE ${TROUPE_WARNINGS})
target_link_libraries(troupectl PRIVATE troupe_ctl troupe_node_allocator)
# Relocating the shared RocksDB would take a quarter of the time of every command. Debian's archive is known
# to link into a position-independent program.
if(TARGET RocksDB::rocksdb AND EXISTS /etc/debian_version AND NOT TROUPE_SANITIZE)
  set_property(TARGET troupectl PROPERTY TROUPE_STATIC_ROCKSDB ON)
endif()
install(TARGETS troupectl)
