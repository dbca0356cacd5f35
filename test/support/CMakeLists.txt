# What the tests include, compiled once: see troupe_test.
# Programs, because those are compiled with other flags than libraries.
file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/precompiled.cpp CONTENT "int main() {}\n")
foreach(headers test_headers actor_test_headers)
  add_executable(${headers} ${CMAKE_CURRENT_BINARY_DIR}/precompiled.cpp)
  target_compile_options(${headers} PRIVATE ${TROUPE_WARNINGS} ${TROUPE_TEST_OPTIMIZATION})
  target_include_directories(${headers} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${headers} PRIVATE GTest::gmock GTest::gtest troupe_messages_proto)
  target_precompile_headers(${headers} PRIVATE <gmock/gmock.h> <gtest/gtest.h> ${TROUPE_COMMON_HEADERS} <random>)
endforeach()
target_link_libraries(actor_test_headers PRIVATE troupe_messages_caf)
target_precompile_headers(actor_test_headers PRIVATE <caf/all.hpp> <caf/scheduler/test_coordinator.hpp>)

add_library(kv_fixture STATIC kv_fixture.cpp)
troupe_test_code(kv_fixture)
target_link_libraries(kv_fixture PUBLIC troupe_storage GTest::gtest)

add_library(history_reader STATIC history_reader.cpp)
target_compile_options(history_reader PRIVATE ${TROUPE_WARNINGS})
target_link_libraries(history_reader PUBLIC troupe_sim)
