cmake_minimum_required(VERSION 4.4)
project(troupe VERSION 0.6.0 LANGUAGES CXX
  DESCRIPTION "A distributed, reliable key-value store: a drop-in replacement for etcd, built as actors")

option(TROUPE_TESTS "Build the tests and examples; needs test/packages-unit.txt" OFF)
option(TROUPE_PROGRAMS "Build and install troupe, troupectl, troupe-bench and troupe-lab" ${PROJECT_IS_TOP_LEVEL})
option(TROUPE_INSTALL "Install the libraries, headers, CMake package and manual" ${PROJECT_IS_TOP_LEVEL})
option(TROUPE_CONSOLE "Embed the web console in troupe; needs esbuild, Chart.js and jsdiff" ${PROJECT_IS_TOP_LEVEL})
option(TROUPE_CLIENT_ONLY "As part of another project, define only troupe::client, which needs fewer libraries" OFF)
option(TROUPE_COLD "In an -O2 build, compile code that no request runs with -O1, which takes less time" OFF)
option(TROUPE_WERROR "Treat compiler warnings as errors" OFF)
set(TROUPE_SANITIZE "" CACHE STRING "Value for -fsanitize=, for example address,undefined")
set(TROUPE_PATIENCE 1 CACHE STRING "Whole number that multiplies the deadlines of tests")
set(TROUPE_PROFILE "" CACHE STRING "Phase of deploy/packaging/profile_guided.py: generate or use")
if(TROUPE_TESTS)
  set(TROUPE_PROGRAMS ON)
endif()
if(TROUPE_CLIENT_ONLY AND (TROUPE_PROGRAMS OR TROUPE_INSTALL))
  message(FATAL_ERROR "TROUPE_CLIENT_ONLY cannot be used with TROUPE_PROGRAMS, TROUPE_INSTALL or TROUPE_TESTS")
endif()

if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "Troupe needs GCC 16 or later, but ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}")
endif()

set(CMAKE_C_STANDARD 23)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # no source uses modules, and scanning takes time
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME programs)
if(PROJECT_IS_TOP_LEVEL)
  enable_language(C)
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
endif()
include(deploy/cmake/BuildTools.cmake)
if(NOT PROJECT_IS_TOP_LEVEL)
  include(deploy/cmake/SubprojectSettings.cmake)
endif()

include(deploy/cmake/BuildDependencies.cmake)

# Another project builds only the libraries that it links, unless it installs them.
set(on_demand)
if(NOT PROJECT_IS_TOP_LEVEL AND NOT TROUPE_INSTALL)
  set(on_demand EXCLUDE_FROM_ALL)
endif()

# One library per folder makes the include arrows real: apps -> actors -> storage -> messages.
add_subdirectory(messages ${on_demand})
add_subdirectory(storage ${on_demand})
add_subdirectory(actors ${on_demand})
include(deploy/cmake/PublicTargets.cmake)
if(TROUPE_PROGRAMS)
  add_subdirectory(apps)
endif()
if(TROUPE_INSTALL)
  add_subdirectory(deploy)
endif()
if(TROUPE_TESTS)
  enable_language(C)
  enable_testing()
  include(GoogleTest)
  add_custom_target(unit_tests) # builds what the tests with the label `unit` need
  add_custom_target(smoke_tests) # likewise for the label `smoke`
  add_custom_target(long_tests) # builds the benchmarks, and what else only long tests need
  add_subdirectory(test)
endif()
