troupe_test(node_parts_test
  SOURCES data_directory_test.cpp identity_test.cpp peer_url_matcher_test.cpp seed_test.cpp supervisor_test.cpp
  ALONE installation_test.cpp joining_test.cpp quarantine_test.cpp
  LINKS troupe_node_core troupe_sim_disk)

troupe_test(node_setup_test SOURCES config_check_test.cpp self_signed_test.cpp LINKS troupe_node_setup troupe_sim_disk)

troupe_test(core_actors_test ACTORS SOURCES core_actors_test.cpp LINKS troupe_node_core troupe_sim_disk)

troupe_test(embedded_channel_test SOURCES embedded_channel_test.cpp LINKS troupe_embedded)

troupe_test(client_port_test ACTORS SOURCES client_port_test.cpp LINKS troupe_node_core)

# gRPC client stubs. The node serves gRPC itself, and troupectl makes generic calls, so only this test needs them.
find_program(GRPC_CPP_PLUGIN grpc_cpp_plugin REQUIRED)
get_target_property(grpc_libraries PkgConfig::troupe_grpc++ INTERFACE_LINK_LIBRARIES)
troupe_protoc(rpc grpc.pb stub_sources --grpc_out=${PROJECT_BINARY_DIR} --plugin=protoc-gen-grpc=${GRPC_CPP_PLUGIN})
troupe_generated_library(messages_grpc ${stub_sources})
target_compile_options(messages_grpc PRIVATE ${TROUPE_TEST_OPTIMIZATION})
# Without its compiler flags, which define a macro that would invalidate the precompiled headers.
target_link_libraries(messages_grpc PUBLIC troupe_messages_proto ${grpc_libraries})

troupe_test(node_test ACTORS SOURCES node_cluster_test.cpp node_test.cpp LINKS troupe_node_core messages_grpc ISOLATED
  WAITS)

troupe_test(restored_directory_test SOURCES restored_directory_test.cpp LINKS troupe_data_directory troupe_storage_mvcc)
