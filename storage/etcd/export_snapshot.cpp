#include "storage/etcd/export_snapshot.hpp"

#include "storage/backup/backup_file.hpp"
#include "storage/etcd/database.hpp"
#include "storage/etcd/file_hashes.hpp"
#include "storage/etcd/import.hpp"
#include "storage/etcd/record_index.hpp"
#include "storage/mvcc/digest.hpp"
#include "storage/storage_error.hpp"

namespace troupe::etcd {

namespace {

/// Checks every page, and compares the records in the file with those that were written.
void verify_records(const database& file, const bbolt_writer& writer,
                    const progress_callback& on_progress) {
  progress_meter meter{on_progress, phase::verify, file.pages().bytes()};
  file.pages().visit_buckets([&](std::string_view name, bbolt_reader::cursor& records) {
    std::uint32_t checksum = 0;
    while (records.next()) {
      checksum = extend_crc(extend_crc(checksum, records.key()), records.value());
      meter.update(records.bytes_read());
    }
    if (checksum != writer.checksum(name))
      file.file().fail_damaged("the bucket " + std::string{name} + " is not what was written");
  });
}

/// Compares the state that etcd will load from the file with what the backup says about itself.
void verify_state(const database& file, const export_report& expected,
                  const std::string& backup_path, const progress_callback& on_progress) {
  const record_index index{file, INT64_MAX, on_progress};
  if (index.revision() != expected.source.revision || file.compacted() != expected.source.compacted
      || index.live_keys() != expected.content.keys)
    backup::refuse_damaged(backup_path, "its history does not lead to its revision and keys");
  // A backup of feature level 0 has no state hash.
  if (expected.source.feature_level == 0)
    return;
  std::uint64_t keys_hash = 0;
  progress_meter meter{on_progress, phase::verify, file.pages().bytes()};
  database::key_cursor records{file, meter};
  for (key_record record; records.next(record);)
    if (record.kind == key_record::type::put && index.is_live(record))
      keys_hash += mvcc::hash_of(record.kv);
  if (keys_hash != expected.source.keys_hash)
    backup::refuse_damaged(backup_path, "its keys do not match the state hash in the header");
}

void report_step(const export_options& options, std::string_view step, std::uint64_t done,
                 std::uint64_t total) {
  if (options.on_progress)
    options.on_progress(step, done, total);
}

progress_callback pass_reporter(const export_options& options) {
  return [&options](phase pass, std::uint64_t done, std::uint64_t total) {
    report_step(options, pass == phase::checksum ? "hashed" : "verified", done, total);
  };
}

} // namespace

export_report write_snapshot(backup::backup_reader& reader, const staged_file& output,
                             const export_options& options) {
  const auto& path = output.staging_path();
  bbolt_writer writer{output.descriptor(), path, bucket::all};
  export_report report{.source = reader.about()};
  report.content =
    convert_backup(reader, writer,
                   {.sort_directory = output.scratch_path(),
                    .sort_buffer_bytes = options.sort_buffer_bytes,
                    .on_sorted = std::bind_front(report_step, std::cref(options), "sorted")});
  // The last key of its bucket.
  if (!options.storage_version.empty())
    writer.put(bucket::meta, storage_version_key, options.storage_version);
  const auto on_pass = pass_reporter(options);
  report.bytes = writer.finish(on_pass);

  const database written{path};
  written.check_trailer(on_pass);
  verify_records(written, writer, on_pass);
  verify_state(written, report, reader.file(), on_pass);
  return report;
}

export_report export_snapshot(const std::string& backup_path, const std::string& snapshot_path,
                              const export_options& options) {
  const auto input = backup::open_file(backup_path);
  if (is_etcd_file(backup_path))
    throw storage::storage_error{errc::data_foreign,
                                 backup_path + " already is an etcd snapshot or database"};
  std::uint64_t bytes_read = 0;
  backup::backup_reader reader{backup_path, [&](std::span<std::byte> out) {
                                 const auto got = input.from(out);
                                 bytes_read += got;
                                 report_step(options, "read", bytes_read, input.bytes);
                                 return got;
                               }};

  staged_file output{snapshot_path};
  auto report = write_snapshot(reader, output, options);
  if (report.content.v2_nodes > 0 && !options.drop_v2)
    throw storage::storage_error{errc::data_foreign,
                                 "the backup has keys of the v2 API, which an etcd snapshot cannot "
                                 "hold; copy them through that API, and pass --drop-v2"};
  report.kv_hash = hash_kv(output.staging_path(), std::nullopt, pass_reporter(options)).hash;
  output.commit();
  return report;
}

} // namespace troupe::etcd
