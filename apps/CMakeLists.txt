add_subdirectory(console)
add_subdirectory(troupe)
add_subdirectory(troupectl)
add_subdirectory(troupe-bench)
add_subdirectory(troupe-lab)

# One directory for the PATH. A link leads nowhere until its program is built.
file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
foreach(program troupe troupectl troupe-bench troupe-lab)
  file(CREATE_LINK ../apps/${program}/${program} ${PROJECT_BINARY_DIR}/bin/${program} SYMBOLIC)
endforeach()
