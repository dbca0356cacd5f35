# Compiler settings (ccache, warnings, sanitizers), and the functions that declare libraries and tests.

# A parent project chooses its own tools.
if(PROJECT_IS_TOP_LEVEL)
  include(${CMAKE_CURRENT_LIST_DIR}/JobPool.cmake)
  find_program(CCACHE_PROGRAM ccache)
  if(CCACHE_PROGRAM)
    # Precompiled headers defeat ccache unless it may ignore their time stamps.
    set(launcher ${CMAKE_COMMAND} -E env
      CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime ${CCACHE_PROGRAM})
    set(CMAKE_C_COMPILER_LAUNCHER ${launcher})
    set(CMAKE_CXX_COMPILER_LAUNCHER ${launcher})
  endif()

  # The linker is GNU ld. Some programs that mold 1.10 links do not start (rui314/mold, issue 1151). With lld 14, the
  # unwind entry of an empty cold function of g++ hides that of the next function, where an exception then aborts.
endif()

# The factor for all deadlines of tests, and for their time limits.
set(TROUPE_DEADLINE_FACTOR ${TROUPE_PATIENCE})
if(TROUPE_SANITIZE)
  math(EXPR TROUPE_DEADLINE_FACTOR "4 * ${TROUPE_PATIENCE}")
  add_compile_options(-fsanitize=${TROUPE_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${TROUPE_SANITIZE})
elseif(CMAKE_CROSSCOMPILING_EMULATOR)
  math(EXPR TROUPE_DEADLINE_FACTOR "20 * ${TROUPE_PATIENCE}")
endif()

# Precedes the command of every test. A test that downloads has only the first part, and shares the machine's network.
set(TROUPE_ONLINE_LAUNCHER env TROUPE_PATIENCE=${TROUPE_DEADLINE_FACTOR})
set(TROUPE_TEST_LAUNCHER ${TROUPE_ONLINE_LAUNCHER} ${PROJECT_SOURCE_DIR}/test/support/isolated)

if(TROUPE_PROFILE)
  if(NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU OR NOT TROUPE_PROFILE MATCHES "^(generate|use)$")
    message(FATAL_ERROR "TROUPE_PROFILE must be generate or use, and needs g++")
  endif()
  set(CMAKE_INTERPROCEDURAL_OPTIMIZATION ON)
  # The counters are not atomic, so they need correction. Code without a profile is still optimized for speed.
  set(flags -fprofile-${TROUPE_PROFILE} -fprofile-correction -fprofile-partial-training -Wno-missing-profile
    --param=hot-bb-count-ws-permille=999 -fno-plt -fno-semantic-interposition)
  add_compile_options(${flags})
  add_link_options(${flags})
endif()

# Programs that link Troupe get these too, because they share the instances of templates with it.
set(TROUPE_LIBSTDCXX_MACROS
  # A libstdc++ that was built for an old glibc, such as conda-forge's, times condition variables by the wall clock. A
  # step of that clock would stall Raft's timers.
  _GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1
  # To spawn a function without arguments, CAF 0.17 dereferences a null pointer to an empty tuple. Unoptimized code
  # would abort there.
  _GLIBCXX_NO_ASSERTIONS)
add_compile_definitions(${TROUPE_LIBSTDCXX_MACROS})

# Everything that shares a precompiled header is compiled alike.
add_compile_options(-fpch-preprocess -pthread)

# g++ also counts designated initializers as missing the members that they leave at their defaults.
set(TROUPE_WARNINGS -Wall -Wextra $<$<BOOL:${TROUPE_WERROR}>:-Werror> -Wno-missing-field-initializers)
if(CMAKE_CXX_COMPILER_ID MATCHES Clang)
  # The presets turn off warnings that only GCC has.
  add_compile_options(-Wno-unknown-warning-option)
endif()
if(CMAKE_UNITY_BUILD AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # It takes each source for a header, and what a file hides for something that others see.
  list(APPEND TROUPE_WARNINGS $<$<COMPILE_LANGUAGE:CXX>:-Wno-subobject-linkage>)
endif()

# Otherwise position-independent code inlines no function that another library could replace.
set(TROUPE_LIBRARY_FLAGS ${TROUPE_WARNINGS} -fno-semantic-interposition)
# The inlining limits of -O3, for the libraries on the path of a call.
set(TROUPE_HOT_OPTIMIZATION)
if(CMAKE_CXX_FLAGS MATCHES "-O2" AND CMAKE_CXX_COMPILER_ID STREQUAL GNU AND NOT TROUPE_PROFILE)
  set(TROUPE_HOT_OPTIMIZATION --param=max-inline-insns-single=200 --param=max-inline-insns-auto=30
    --param=early-inlining-insns=14 --param=inline-min-speedup=15 --param=inline-heuristics-hint-percent=600)
endif()

# Flags that lower the optimization level of an optimized build. They follow the flags of the preset.
set(TROUPE_COLD_OPTIMIZATION)
set(TROUPE_QUICK_OPTIMIZATION)
set(TROUPE_TEST_OPTIMIZATION)
if(CMAKE_CXX_FLAGS MATCHES "-O2")
  set(TROUPE_TEST_OPTIMIZATION -O0)
  if(TROUPE_COLD)
    set(TROUPE_COLD_OPTIMIZATION -O1)
    set(TROUPE_QUICK_OPTIMIZATION -Og)
  endif()
endif()

# What most sources include, for the precompiled headers. Only headers with include guards belong here: ccache may
# return a header that was precompiled from another copy of a file, and `#pragma once` would not recognize it.
set(TROUPE_COMMON_HEADERS <algorithm> <array> <chrono> <deque> <filesystem> <functional> <map> <memory> <mutex>
  <optional> <set> <sstream> <string> <thread> <unordered_map> <variant> <vector> <messages/proto/rpc.pb.h>)

# troupe_sources(TARGET PATTERN... [EXCEPT file...] [UNITS folder...] [ALONE file...])
# Adds the files in and below the current folder that match a pattern. Most of the compile time goes into headers and
# CAF's templates, so a unity build compiles them as one unit. The subfolders in UNITS are units of their own, which
# a program can also link separately. A file whose local names clash with those of its unit goes under ALONE.
function(troupe_sources name)
  cmake_parse_arguments(ARG "" "" "EXCEPT;UNITS;ALONE" ${ARGN})
  file(GLOB_RECURSE files RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS ${ARG_UNPARSED_ARGUMENTS})
  list(REMOVE_ITEM files ${ARG_EXCEPT})
  target_sources(${name} PRIVATE ${files})
  set_target_properties(${name} PROPERTIES UNITY_BUILD_MODE GROUP)
  list(REMOVE_ITEM files ${ARG_ALONE})
  foreach(file IN LISTS files)
    string(REGEX REPLACE "/.*" "" unit ${file})
    if(NOT unit IN_LIST ARG_UNITS)
      set(unit ${name})
    endif()
    set_property(SOURCE ${file} PROPERTY UNITY_GROUP ${unit})
  endforeach()
endfunction()

# troupe_library(NAME [ACTORS] [COLD | QUICK] [SOURCES arguments of troupe_sources] LINKS target...)
# A static library whose includes are written from the root of the source tree. Without SOURCES: an interface library.
# ACTORS: CAF's headers are precompiled too. COLD and QUICK: not on a member's path of a put, a range or a watch event.
# TROUPE_COLD compiles the former with -O1, and the latter, for which the first ./deploy/run waits, with -Og.
function(troupe_library name)
  cmake_parse_arguments(ARG "ACTORS;COLD;QUICK" "" "SOURCES;LINKS" ${ARGN})
  if(ARG_SOURCES)
    add_library(${name} STATIC)
    troupe_sources(${name} ${ARG_SOURCES})
    set(scope PUBLIC)
    target_compile_options(${name} PRIVATE ${TROUPE_LIBRARY_FLAGS})
    set(headers troupe_common_headers)
    if(ARG_ACTORS)
      set(headers troupe_actor_headers)
    endif()
    # g++ uses the optimization level of the precompiled header, whatever the command line says.
    foreach(kind COLD QUICK)
      if(ARG_${kind} AND TROUPE_${kind}_OPTIMIZATION)
        target_compile_options(${name} PRIVATE ${TROUPE_${kind}_OPTIMIZATION})
        string(APPEND headers ${TROUPE_${kind}_OPTIMIZATION})
      endif()
    endforeach()
    if(headers MATCHES "headers$")
      target_compile_options(${name} PRIVATE ${TROUPE_HOT_OPTIMIZATION})
    endif()
    target_precompile_headers(${name} REUSE_FROM ${headers})
  else()
    add_library(${name} INTERFACE)
    set(scope INTERFACE)
  endif()
  target_include_directories(${name} ${scope}
    $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}> $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/actors/include>)
  target_link_libraries(${name} ${scope} ${ARG_LINKS})
endfunction()

# troupe_test_code(TARGET [ACTORS])
# Compiles a target like a test: without optimization, and with the tests' precompiled headers (test/support).
function(troupe_test_code name)
  cmake_parse_arguments(ARG "ACTORS" "" "" ${ARGN})
  target_compile_options(${name} PRIVATE ${TROUPE_WARNINGS} ${TROUPE_TEST_OPTIMIZATION})
  # The precompiled headers need the same flags, whether the target is a program or a library.
  target_link_libraries(${name} PRIVATE GTest::gtest troupe_messages_proto)
  set_target_properties(${name} PROPERTIES POSITION_INDEPENDENT_CODE OFF)
  target_compile_options(${name} PRIVATE -fPIE)
  if(ARG_ACTORS)
    target_precompile_headers(${name} REUSE_FROM actor_test_headers)
  else()
    target_precompile_headers(${name} REUSE_FROM test_headers)
  endif()
endfunction()

# troupe_test_properties(OUT DEFAULT_LABEL [LABELS label] [TIMEOUT seconds] [COST seconds] [WAITS] [SERIAL])
# Sets OUT to the ctest properties for these options (see docs/internals/testing.md). Other arguments are ignored.
function(troupe_test_properties out default_label)
  cmake_parse_arguments(ARG "WAITS;SERIAL" "LABELS;TIMEOUT;COST" "" ${ARGN})
  if(NOT ARG_LABELS)
    set(ARG_LABELS ${default_label})
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 600)
  endif()
  math(EXPR ARG_TIMEOUT "${ARG_TIMEOUT} * ${TROUPE_DEADLINE_FACTOR}")
  set(properties LABELS ${ARG_LABELS} TIMEOUT ${ARG_TIMEOUT} RUN_SERIAL ${ARG_SERIAL})
  # test/run gives ctest three slots per core. Under sanitizers every test needs a whole core.
  if(NOT ARG_WAITS OR TROUPE_SANITIZE)
    list(APPEND properties PROCESSORS 3)
  endif()
  if(ARG_COST)
    list(APPEND properties COST ${ARG_COST})
  endif()
  set(${out} ${properties} PARENT_SCOPE)
endfunction()

# troupe_test_program(NAME [ACTORS] [OPTIMIZED] [LONG] SOURCES arguments of troupe_sources LINKS target...)
# A program that tests run. ACTORS: its sources use CAF. OPTIMIZED: it runs for longer than it compiles. LONG: only the
# target `long_tests` builds it.
function(troupe_test_program name)
  cmake_parse_arguments(ARG "ACTORS;OPTIMIZED;LONG" "" "SOURCES;LINKS" ${ARGN})
  add_executable(${name})
  troupe_sources(${name} ${ARG_SOURCES})
  if(ARG_OPTIMIZED)
    target_compile_options(${name} PRIVATE ${TROUPE_WARNINGS})
  elseif(ARG_ACTORS)
    troupe_test_code(${name} ACTORS)
  else()
    troupe_test_code(${name})
  endif()
  if(ARG_LONG)
    set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON)
    add_dependencies(long_tests ${name})
  endif()
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE ${ARG_LINKS})
endfunction()

# troupe_test(NAME [ISOLATED [LONG_CASES filter]] [RELEASE_CASES filter] [SWEEPS] [options of troupe_test_properties]
#   arguments of troupe_test_program)
# A GoogleTest program, run as one ctest test with the label `unit`. ISOLATED: each case is a ctest test; those that
# match LONG_CASES have the label `long` and four hours. Without ISOLATED, the RELEASE_CASES are the test NAME_release.
# SWEEPS: the long test NAME_sweeps runs the program again with all seeds (test/support/sweep.hpp).
function(troupe_test name)
  cmake_parse_arguments(ARG "ISOLATED;SWEEPS;WAITS;SERIAL" "LONG_CASES;RELEASE_CASES;LABELS;TIMEOUT;COST" "" ${ARGN})
  troupe_test_program(${name} ${ARG_UNPARSED_ARGUMENTS})
  target_link_libraries(${name} PRIVATE GTest::gmock GTest::gtest_main)
  set_property(TARGET ${name} PROPERTY TEST_LAUNCHER ${TROUPE_TEST_LAUNCHER})
  troupe_test_properties(properties unit ${ARGN})
  if(unit IN_LIST properties)
    add_dependencies(unit_tests ${name})
  endif()
  set(discovery ${name} NO_PRETTY_VALUES DISCOVERY_TIMEOUT 60)
  if(ARG_LONG_CASES)
    gtest_discover_tests(${discovery} TEST_FILTER -${ARG_LONG_CASES} PROPERTIES ${properties})
    troupe_test_properties(properties long TIMEOUT 14400)
    gtest_discover_tests(${discovery} TEST_FILTER ${ARG_LONG_CASES} PROPERTIES ${properties})
  elseif(ARG_ISOLATED)
    gtest_discover_tests(${discovery} PROPERTIES ${properties})
  else()
    add_test(NAME ${name} COMMAND ${name} --gtest_filter=-${ARG_RELEASE_CASES})
    set_tests_properties(${name} PROPERTIES ${properties})
    if(name IN_LIST TROUPE_SMOKE_TESTS)
      set_property(TEST ${name} APPEND PROPERTY LABELS smoke)
      set_property(GLOBAL APPEND PROPERTY TROUPE_REGISTERED_SMOKE_TESTS ${name})
      add_dependencies(smoke_tests ${name})
    endif()
  endif()
  if(ARG_RELEASE_CASES)
    add_test(NAME ${name}_release COMMAND ${name} --gtest_filter=${ARG_RELEASE_CASES})
    troupe_test_properties(properties release TIMEOUT 1800)
    set_tests_properties(${name}_release PROPERTIES ${properties})
  endif()
  if(ARG_SWEEPS)
    add_test(NAME ${name}_sweeps COMMAND ${name})
    troupe_test_properties(properties long TIMEOUT 1800)
    set_tests_properties(${name}_sweeps PROPERTIES ${properties} ENVIRONMENT TROUPE_FULL_SWEEPS=1)
  endif()
endfunction()
