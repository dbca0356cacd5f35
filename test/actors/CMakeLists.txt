foreach(directory api/metrics runtime/inlining runtime/log runtime/tls auth raft peer snapshot storage lease apply
    apply/compare read api/service watch api/recipe api/edge api/gateway api/v2 sim client node relay cluster lab)
  add_subdirectory(${directory})
endforeach()
