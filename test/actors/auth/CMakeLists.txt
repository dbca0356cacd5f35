troupe_test(auth_crypto_test SOURCES jwt_test.cpp password_test.cpp LINKS troupe_auth_crypto troupe_messages_proto)

add_executable(auth_crypto_tool auth_crypto_tool.cpp)
troupe_test_code(auth_crypto_tool)
target_link_libraries(auth_crypto_tool PRIVATE troupe_auth_crypto troupe_messages_proto)

include(${PROJECT_SOURCE_DIR}/test/support/PythonTest.cmake)
troupe_python_test(etcd_credentials_exchange SCRIPT etcd_exchange_test.py ARGUMENTS $<TARGET_FILE:auth_crypto_tool>)
