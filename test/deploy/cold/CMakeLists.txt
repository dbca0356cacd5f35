# One source in two hot libraries and a cold one. Without unity files, their objects differ only in the compiler's work.
set(CMAKE_UNITY_BUILD OFF)
troupe_library(cold_check_hot SOURCES sample.cpp LINKS troupe_messages_proto)
troupe_library(cold_check_twin SOURCES sample.cpp LINKS troupe_messages_proto)
troupe_library(cold_check_cold COLD SOURCES sample.cpp LINKS troupe_messages_proto)
troupe_python_test(cold_build SCRIPT cold_test.py LABELS unit
  ARGUMENTS $<TARGET_OBJECTS:cold_check_hot> $<TARGET_OBJECTS:cold_check_twin> $<TARGET_OBJECTS:cold_check_cold>)
add_dependencies(unit_tests cold_check_hot cold_check_twin cold_check_cold)
