foreach(example accounts chat job_scheduler)
  add_executable(${example} ${example}.cpp)
  target_link_libraries(${example} PRIVATE troupe::lab troupe::node)
endforeach()
