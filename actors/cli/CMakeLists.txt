troupe_library(troupe_cli COLD SOURCES *.cpp LINKS troupe_runtime)
target_link_libraries(troupe_cli PRIVATE Boost::program_options)
