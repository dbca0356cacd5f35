troupe_library(troupe_raft ACTORS SOURCES *.cpp UNITS core LINKS troupe_admission troupe_scheduler)
# A whole-state check after each step; it walks the log, which is too slow for the debug builds of other projects.
if(PROJECT_IS_TOP_LEVEL)
  target_compile_definitions(troupe_raft PUBLIC $<BUILD_INTERFACE:$<$<CONFIG:Debug>:TROUPE_CHECK_EACH_STEP>>)
endif()
