troupe_library(troupe_cli QUICK SOURCES *.cpp LINKS troupe_runtime)
target_link_libraries(troupe_cli PRIVATE Boost::program_options)
