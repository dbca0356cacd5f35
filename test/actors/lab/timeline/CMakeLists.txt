troupe_test_program(markup_protocol ACTORS SOURCES markup_protocol.cpp LINKS troupe_lab)
troupe_python_test(timeline_page SCRIPT page_test.py COST 10
  ARGUMENTS $<TARGET_FILE:markup_protocol> $<TARGET_FILE:troupe-lab>)
