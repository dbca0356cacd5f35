include(support/PythonTest.cmake)

# Mirrors the source tree. Each directory registers its own tests; docs/testing.md explains the labels.
foreach(directory support messages storage actors apps preload fuzz sim)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${directory}/CMakeLists.txt)
    add_subdirectory(${directory})
  endif()
endforeach()

# These drive the daemon as a process.
if(TARGET troupe)
  foreach(directory auth judge v2 crash faults relay upgrade bench clients deploy migration monitoring docs package)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${directory}/CMakeLists.txt)
      add_subdirectory(${directory})
    endif()
  endforeach()
endif()

troupe_python_test(arrows SCRIPT arrows_test.py ARGUMENTS ${PROJECT_SOURCE_DIR} LABELS unit)
troupe_python_test(report_self_test SCRIPT support/report_test.py LABELS unit)

# The linter reads the compile commands of the release build.
if(PROJECT_BINARY_DIR STREQUAL "${PROJECT_SOURCE_DIR}/build/release")
  troupe_python_test(lint SCRIPT lint/run LABELS lint TIMEOUT 3600 SERIAL)
  troupe_python_test(lint_runner SCRIPT lint/run_test.py LABELS lint)
endif()
