troupe_test(auth_test SOURCES *_test.cpp LINKS troupe_auth)

troupe_test_program(auth_crypto_tool SOURCES auth_crypto_tool.cpp LINKS troupe_auth)

troupe_python_test(etcd_credentials_exchange SCRIPT etcd_exchange_test.py ARGUMENTS $<TARGET_FILE:auth_crypto_tool>)
