# libtroupe-client.so: the client without its actor interface. It needs neither protobuf nor CAF, so it works beside any
# version of them. This directory is part of the main build, and also builds alone:
#
#   cmake -S deploy/client -B build/client && cmake --build build/client && sudo cmake --install build/client
cmake_minimum_required(VERSION 4.4)
cmake_path(SET root NORMALIZE ${CMAKE_CURRENT_LIST_DIR}/../../)
file(STRINGS ${root}CMakeLists.txt version REGEX "^project.troupe VERSION")
string(REGEX MATCH "[0-9]+[.][0-9]+[.][0-9]+" version "${version}")
project(troupe_client VERSION ${version} LANGUAGES CXX)

if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
  set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "Troupe needs GCC 16 or later, but ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}")
endif()
find_package(Boost 1.74 CONFIG REQUIRED)
find_package(fmt CONFIG REQUIRED)
find_package(nlohmann_json CONFIG REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(troupe_client_needs REQUIRED QUIET IMPORTED_TARGET libisal libnghttp2)

# Each group is compiled as one unit. The linker drops what the client does not call.
set(api actors/client/api/*.cpp)
set(transport actors/client/dial/*.cpp actors/client/recipes/*.cpp actors/client/transport/*.cpp actors/client/wire/*.cpp)
set(net actors/grpc/*.cpp actors/net/dialer.cpp actors/net/endpoint.cpp actors/net/resolver.cpp actors/net/socket.cpp
  actors/net/reverse_lookup.cpp actors/net/port/*.cpp actors/net/tls/*.cpp)
set(runtime actors/runtime/callbacks/*.cpp actors/runtime/log/host_log.cpp actors/runtime/log/line_queue.cpp
  actors/runtime/log/log.cpp actors/runtime/log/output_sink.cpp actors/runtime/resources/cgroup.cpp
  actors/runtime/resources/thread_defaults.cpp actors/runtime/text/base64.cpp actors/runtime/text/json_string.cpp
  actors/runtime/text/rfc3339.cpp messages/errc.cpp messages/rpc_table.cpp storage/fs/text_file.cpp
  storage/mvcc/key_range.cpp)

add_library(troupe_client_shared SHARED)
add_library(troupe::client_shared ALIAS troupe_client_shared)
foreach(group api transport net runtime)
  list(TRANSFORM ${group} PREPEND ${root})
  file(GLOB files CONFIGURE_DEPENDS ${${group}})
  list(FILTER files EXCLUDE REGEX "/(client_actor|cache_notifier|srv_records).cpp$")
  target_sources(troupe_client_shared PRIVATE ${files})
  set_source_files_properties(${files} PROPERTIES UNITY_GROUP ${group})
endforeach()
set_target_properties(troupe_client_shared PROPERTIES
  OUTPUT_NAME troupe-client EXPORT_NAME client_shared
  VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR}
  UNITY_BUILD ON UNITY_BUILD_MODE GROUP CXX_SCAN_FOR_MODULES OFF CXX_EXTENSIONS OFF VISIBILITY_INLINES_HIDDEN ON
  EXPORT_COMPILE_COMMANDS OFF LINK_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/exports.map)
target_compile_features(troupe_client_shared PUBLIC cxx_std_23)
target_include_directories(troupe_client_shared PUBLIC $<BUILD_INTERFACE:${root}> $<BUILD_INTERFACE:${root}actors/include>)
# BuildTools.cmake explains the macro of libstdc++.
target_compile_definitions(troupe_client_shared PRIVATE TROUPE_SHARED_CLIENT _GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1)
target_compile_options(troupe_client_shared PRIVATE ${TROUPE_WARNINGS} -Wno-subobject-linkage
  -ffunction-sections -fdata-sections -fno-semantic-interposition)
# nodelete: the callback threads outlive a dlclose.
target_link_options(troupe_client_shared PRIVATE
  LINKER:--version-script=${CMAKE_CURRENT_LIST_DIR}/exports.map,-Bsymbolic-functions,--gc-sections,--as-needed,-z,nodelete,-z,defs)
target_link_libraries(troupe_client_shared PRIVATE
  Boost::headers fmt::fmt-header-only nlohmann_json::nlohmann_json OpenSSL::SSL PkgConfig::troupe_client_needs resolv)

if(NOT PROJECT_IS_TOP_LEVEL AND NOT TROUPE_INSTALL)
  return()
endif()
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
set(package_directory ${CMAKE_INSTALL_LIBDIR}/cmake/troupe-client)
install(TARGETS troupe_client_shared EXPORT troupe-client
  LIBRARY COMPONENT client NAMELINK_COMPONENT client_development
  INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} ${CMAKE_INSTALL_INCLUDEDIR}/troupe/detail)
install(EXPORT troupe-client NAMESPACE troupe:: FILE troupe-client-config.cmake
  DESTINATION ${package_directory} COMPONENT client_development)
write_basic_package_version_file(troupe-client-config-version.cmake COMPATIBILITY AnyNewerVersion)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/troupe-client-config-version.cmake
  DESTINATION ${package_directory} COMPONENT client_development)
file(RELATIVE_PATH pc_to_prefix ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_PREFIX})
configure_file(troupe-client.pc.in troupe-client.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/troupe-client.pc
  DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT client_development)

set(headers admin cache client coordination error future kv log recipes txn)
list(TRANSFORM headers REPLACE ".+" "${root}actors/include/troupe/\\0.hpp")
install(FILES ${headers} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/troupe COMPONENT client_development)
install(FILES ${root}messages/ids.hpp
  DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/troupe/detail/messages COMPONENT client_development)
