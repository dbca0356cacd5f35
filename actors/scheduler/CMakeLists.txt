troupe_library(troupe_scheduler ACTORS SOURCES *.cpp LINKS troupe_runtime CAF::io)
if(TROUPE_SANITIZE MATCHES undefined)
  # resume_one.cpp instantiates CAF's queues, which cast their sentinel nodes to mailbox elements.
  target_compile_options(troupe_scheduler PRIVATE -fno-sanitize=vptr)
endif()
