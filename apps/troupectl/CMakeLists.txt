# The command line client.
troupe_library(troupe_ctl COLD
  SOURCES blocking_watch.cpp client.cpp completion.cpp context.cpp dispatch.cpp endpoint.cpp flags.cpp globals.cpp
    go_json.cpp go_text.cpp help.cpp interrupt.cpp json_line.cpp key_tree.cpp operation_runner.cpp process.cpp
    progress.cpp put_batch.cpp safe_text.cpp saved_file.cpp commands/added_commands.cpp commands/check.cpp
    commands/command_table.cpp commands/deleting.cpp commands/diff.cpp commands/elect.cpp commands/endpoint.cpp
    commands/export.cpp commands/history.cpp commands/holding.cpp commands/ids.cpp commands/import.cpp commands/info.cpp
    commands/kv.cpp commands/kv_requests.cpp commands/lease.cpp commands/load.cpp commands/lock.cpp
    commands/maintenance.cpp commands/mirror.cpp commands/range_difference.cpp commands/range_pages.cpp
    commands/resident_memory.cpp commands/snapshot.cpp commands/tree.cpp commands/txn.cpp commands/watch.cpp
    commands/watch_arguments.cpp printers/fields.cpp printers/json.cpp printers/protobuf.cpp printers/rows.cpp
    printers/simple.cpp printers/table.cpp record_reader.cpp commands/downgrade.cpp commands/metrics_page.cpp
    srv_endpoints.cpp scratch_file.cpp commands/migrate.cpp commands/restoring.cpp commands/running_source.cpp
    commands/snapshot_download.cpp commands/snapshot_convert.cpp commands/list_pages.cpp
  ALONE password.cpp commands/auth_commands.cpp commands/dialog.cpp commands/member.cpp
  LINKS troupe_client_grpc troupe_client_recipes troupe_data_directory troupe_dial troupe_messages troupe_messages_proto
    troupe_peer_url_matcher troupe_options troupe_storage_etcd_export)
target_link_libraries(troupe_ctl PRIVATE Boost::program_options nlohmann_json::nlohmann_json)

add_executable(troupectl main.cpp)
target_compile_options(troupectl PRIVATE ${TROUPE_WARNINGS})
target_link_libraries(troupectl PRIVATE troupe_ctl)
install(TARGETS troupectl)
