# A project whose names clash with those that Troupe could use. Configuring it runs the checks; nothing is built.
cmake_minimum_required(VERSION 4.4)
project(clashing LANGUAGES CXX)
enable_testing()

set(source ${CMAKE_CURRENT_BINARY_DIR}/empty.cpp)
file(WRITE ${source} "")
foreach(name node log messages troupe troupectl unit_tests yaml-cpp three_node_cluster)
  add_library(${name} STATIC ${source})
endforeach()

# Lookups of its own, under names that Troupe's dependencies have.
file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/modules/FindCAF.cmake "message(FATAL_ERROR \"wrong FindCAF\")")
file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/modules/FindRocksDB.cmake "message(FATAL_ERROR \"wrong FindRocksDB\")")
set(CMAKE_MODULE_PATH ${CMAKE_CURRENT_BINARY_DIR}/modules)
find_package(PkgConfig REQUIRED)
pkg_check_modules(systemd REQUIRED IMPORTED_TARGET libxxhash)
find_package(fmt REQUIRED)

add_subdirectory(uses_troupe)

add_library(watch_remote STATIC ${source})
if(NOT systemd_LIBRARIES STREQUAL xxhash)
  message(FATAL_ERROR "systemd_LIBRARIES changed to ${systemd_LIBRARIES}")
endif()

add_executable(program ${source})
target_link_libraries(program PRIVATE node watch_remote)
