foreach(folder runtime auth raft peer snapshot storage lease watch read apply api client node relay cluster cli sim lab)
  add_subdirectory(${folder})
endforeach()
