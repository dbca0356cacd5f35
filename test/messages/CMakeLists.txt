troupe_test(wire_contract_test SOURCES wire_contract_test.cpp LINKS troupe_messages_proto)
target_compile_definitions(wire_contract_test PRIVATE
  ETCD_API_TABLE="${CMAKE_CURRENT_SOURCE_DIR}/etcd_api.tsv")

troupe_test(answer_bundle_test SOURCES answer_bundle_test.cpp LINKS troupe_messages)
