foreach(folder runtime scheduler net auth raft peer snapshot storage lease watch read apply edge api diagnostics
    client node relay cluster mesh cli sim lab)
  add_subdirectory(${folder})
endforeach()
