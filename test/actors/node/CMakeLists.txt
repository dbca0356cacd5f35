# gRPC client stubs. The node serves gRPC itself, and troupectl makes generic calls, so only this test needs them.
find_program(GRPC_CPP_PLUGIN grpc_cpp_plugin REQUIRED)
troupe_protoc(rpc grpc.pb stub_sources --grpc_out=${PROJECT_BINARY_DIR} --plugin=protoc-gen-grpc=${GRPC_CPP_PLUGIN})
troupe_generated_library(messages_grpc ${stub_sources})
target_compile_options(messages_grpc PRIVATE ${TROUPE_TEST_OPTIMIZATION})
target_link_libraries(messages_grpc PUBLIC troupe_messages_proto PkgConfig::troupe_grpc++)

troupe_test(node_test ACTORS
  SOURCES *_test.cpp ALONE installation_test.cpp joining_test.cpp quarantine_test.cpp
  LINKS messages_grpc troupe_cluster troupe_sim_core ISOLATED WAITS)
