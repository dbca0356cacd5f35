troupe_library(troupe_diagnostics ACTORS QUICK SOURCES *.cpp LINKS troupe_api prometheus-cpp::core)
target_compile_definitions(troupe_diagnostics PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
