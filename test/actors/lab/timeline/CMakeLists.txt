if(TARGET troupe-lab)
  add_executable(markup_protocol markup_protocol.cpp)
  troupe_test_code(markup_protocol ACTORS)
  target_link_libraries(markup_protocol PRIVATE troupe_lab)
  troupe_python_test(timeline_page SCRIPT page_test.py COST 10
    ARGUMENTS $<TARGET_FILE:markup_protocol> $<TARGET_FILE:troupe-lab>)
endif()
