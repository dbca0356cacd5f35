add_subdirectory(troupe)
add_subdirectory(troupectl)
add_subdirectory(troupe-bench)
add_subdirectory(troupe-lab)
