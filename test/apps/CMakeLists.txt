add_subdirectory(console)
add_subdirectory(troupe)
add_subdirectory(troupe-bench)
add_subdirectory(troupectl)
add_subdirectory(troupe-lab)

troupe_python_test(help SCRIPT help_test.py
  ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe-bench> $<TARGET_FILE:troupe-lab>)
