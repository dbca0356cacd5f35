#include "storage/etcd/database.hpp"

#include "storage/backup/sha256.hpp"
#include "storage/fs/crc32c.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <charconv>
#include <span>
#include <utility>

namespace troupe::etcd {

namespace {

using storage::storage_error;

void check_storage_version(const input_file& file, std::string_view text) {
  constexpr std::pair newest_supported{3U, 7U};
  if (text.empty())
    return;
  std::pair version{0U, 0U};
  const auto* end = text.data() + text.size();
  const auto major = std::from_chars(text.data(), text.data() + text.size(), version.first);
  if (major.ec != std::errc{} || major.ptr == end || *major.ptr != '.'
      || std::from_chars(major.ptr + 1, end, version.second).ec != std::errc{}
      || text.find_first_not_of("0123456789.") != std::string_view::npos)
    file.fail_damaged("cannot decode the storage version");
  if (version > newest_supported)
    throw storage_error{errc::data_newer, file.path() + " has the storage version of etcd "
                                            + std::string{text}
                                            + "; this release of Troupe reads etcd 3.4 to 3.7"};
}

bool is_valid_put(const key_record& record) {
  const auto& kv = record.kv;
  return kv.mod_revision == record.at.main && kv.create_revision > 0
         && kv.create_revision <= kv.mod_revision && kv.version > 0;
}

} // namespace

std::uint32_t extend_crc(std::uint32_t crc, std::string_view bytes) {
  return bytes.empty() ? crc : storage::crc32c(std::as_bytes(std::span{bytes}), crc);
}

database::database(const std::string& path) : pages_(path) {
  const auto names = pages_.bucket_names();
  for (const auto required : {bucket::key, bucket::meta})
    if (std::ranges::find(names, required) == names.end())
      throw storage_error{errc::data_foreign, path + " is not an etcd database: it has no bucket \""
                                                + std::string{required} + "\""};
  check_storage_version(file(), find(bucket::meta, storage_version_key).value_or(""));
  for (const auto key : {finished_compaction_key, scheduled_compaction_key}) {
    const auto value = find(bucket::meta, key);
    if (!value)
      continue;
    const auto decoded = decode_revision(*value);
    if (!decoded)
      file().fail_damaged("cannot decode " + std::string{key});
    compacted_ = std::max(compacted_, decoded->at.main);
  }
}

std::optional<std::string> database::find(std::string_view bucket, std::string_view key) const {
  for (auto records = pages_.open(bucket); records.next();)
    if (records.key() == key)
      return std::string{records.value()};
  return std::nullopt;
}

std::uint64_t database::find_number(std::string_view bucket, std::string_view key) const {
  const auto number = decode_number(find(bucket, key).value_or(encode_number(0)));
  if (!number)
    file().fail_damaged("cannot decode " + std::string{key});
  return *number;
}

std::uint64_t database::count_members() const {
  std::uint64_t count = 0;
  for (auto members = pages_.open(bucket::members); members.next();)
    ++count;
  return count;
}

bool database::has_trailer() const {
  return file().size() % 512 == backup::sha256_bytes;
}

void database::check_trailer(const progress_callback& on_progress) const {
  constexpr std::uint64_t piece_bytes = 1 << 20;
  if (!has_trailer())
    throw storage_error{errc::data_damaged,
                        file().path()
                          + ": snapshot missing hash but --skip-hash-check=false; the file is "
                            "truncated, or was copied from a data directory (use troupectl migrate "
                            "for that, which also checks the WAL)"};
  const auto end = file().size() - backup::sha256_bytes;
  progress_meter meter{on_progress, phase::checksum, end};
  backup::sha256 hash;
  std::string piece;
  for (std::uint64_t offset = 0; offset < end; offset += piece_bytes) {
    piece.clear();
    file().append(offset, std::min(piece_bytes, end - offset), piece);
    hash.add(piece);
    meter.update(offset);
  }
  piece.clear();
  file().append(end, backup::sha256_bytes, piece);
  if (piece != hash.digest())
    file().fail_damaged("the sha256 checksum does not match its content");
  meter.finish();
}

database::totals database::check_pages(const progress_callback& on_progress) const {
  totals all;
  progress_meter meter{on_progress, phase::scan, pages_.bytes()};
  std::uint64_t bytes_before = 0;
  pages_.visit_buckets([&](std::string_view name, bbolt_reader::cursor& records) {
    all.hash = extend_crc(all.hash, name);
    for (; records.next(); ++all.records) {
      all.hash = extend_crc(extend_crc(all.hash, records.key()), records.value());
      meter.update(bytes_before + records.bytes_read());
    }
    bytes_before += records.bytes_read();
  });
  meter.finish();
  return all;
}

database::key_cursor::key_cursor(const database& from, progress_meter& meter)
    : file_(from.file()), meter_(meter), records_(from.pages().open(bucket::key)) {}

bool database::key_cursor::next(key_record& out) {
  if (!records_.next())
    return false;
  meter_.update(records_.bytes_read());
  const auto key = decode_revision(records_.key());
  if (!key || key->at.main == 0 || key->at == last_)
    file_.fail_damaged("the record after revision " + std::to_string(last_.main)
                       + " has an invalid revision");
  last_ = key->at;
  const auto kv = decode_key_value(records_.value());
  out = {.kind = key->deletion ? key_record::type::deletion : key_record::type::put,
         .ordinal = ordinal_++,
         .at = key->at,
         .kv = kv.value_or(mvcc::key_value_view{}),
         .raw_key = records_.key(),
         .raw_value = records_.value()};
  if (!key->deletion && out.raw_value.empty())
    out.kind = key_record::type::marker;
  else if (out.kv.key.empty() || (!key->deletion && !is_valid_put(out)))
    file_.fail_damaged("cannot decode a record of revision " + std::to_string(last_.main));
  return true;
}

} // namespace troupe::etcd
