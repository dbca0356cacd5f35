# Settings for Troupe's directories under add_subdirectory and FetchContent. None reaches the parent project's targets.

# Warnings are off, including those that the parent enables or turns into errors. Its targets see Troupe's headers as
# system headers.
set(TROUPE_WARNINGS -w)
set_property(DIRECTORY PROPERTY SYSTEM ON)
set(CMAKE_CXX_CLANG_TIDY "")

if(NOT DEFINED CMAKE_UNITY_BUILD)
  set(CMAKE_UNITY_BUILD ON)
endif()

# A precompiled header is valid only for the flags that it was built with, and the parent's flags are unknown. So all
# targets keep the same optimization level, and all can find the generated header that they fall back to.
set(TROUPE_COLD_OPTIMIZATION "")
include_directories(SYSTEM ${PROJECT_BINARY_DIR})
