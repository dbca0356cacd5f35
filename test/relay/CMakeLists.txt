include(${PROJECT_SOURCE_DIR}/test/support/PythonTest.cmake)

add_executable(check_watches check_watches.cpp)
target_compile_options(check_watches PRIVATE ${TROUPE_WARNINGS} ${TROUPE_TEST_OPTIMIZATION})
target_link_libraries(check_watches PRIVATE troupe_watch_validator)
troupe_python_test(relay_checker SCRIPT checker_test.py ARGUMENTS $<TARGET_FILE:check_watches>)

troupe_python_test(relay_command SCRIPT command_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS)
troupe_python_test(relay_cycles SCRIPT cycles_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS COST 10)
troupe_python_test(relay_forwarding SCRIPT forwarding_test.py ARGUMENTS $<TARGET_FILE:troupe> COST 10)
troupe_python_test(relay_identity SCRIPT identity_test.py ARGUMENTS $<TARGET_FILE:troupe> WAITS COST 15)
