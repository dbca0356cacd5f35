#include "apps/troupectl/backup/backup_files.hpp"

#include "actors/node/data/seed.hpp"
#include "actors/runtime/log/log.hpp"
#include "apps/troupectl/backup/encrypted_file.hpp"
#include "apps/troupectl/backup/segment_merger.hpp"
#include "apps/troupectl/backup/segment_names.hpp"
#include "apps/troupectl/backup/segment_prefetcher.hpp"
#include "apps/troupectl/changes/hidden_key.hpp"
#include "apps/troupectl/encryption/age_header.hpp"
#include "storage/backup/backup_file.hpp"

#include <algorithm>
#include <array>
#include <fmt/format.h>
#include <google/protobuf/io/coded_stream.h>

namespace troupe::ctl {

namespace {

constexpr auto head_name = "head";
constexpr std::string_view encrypted_suffix = ".age";
constexpr std::size_t read_ahead_connections = 32;

/// On S3, each new head costs a request, and a version if the bucket keeps them.
constexpr std::chrono::minutes head_period{5};

bool is_encrypted_base(std::string_view name) {
  return name.ends_with(encrypted_suffix);
}

std::uint64_t number_of_base(std::string_view name) {
  return number_in_name(name, std::string_view{"-0123456789abcdef"}.size()
                                + (is_encrypted_base(name) ? encrypted_suffix.size() : 0));
}

/// Returns the numbers below `end` of a folder's files or subfolders, highest first.
std::vector<std::uint64_t> numbers_before(backup_target& target, const std::string& folder,
                                          std::uint64_t end) {
  std::vector<std::uint64_t> numbers;
  for (const auto& entry : target.list(folder))
    if (const auto number = number_in_name(entry.name, entry.name.ends_with('/') ? 1 : 0);
        number < end)
      numbers.push_back(number);
  std::ranges::reverse(numbers);
  return numbers;
}

std::uint64_t last_unmerged_before(backup_target& target, std::uint64_t end) {
  for (const auto folder : numbers_before(target, "changes/", end))
    if (const auto found = numbers_before(target, segment_folder(folder), end); !found.empty())
      return found.front();
  return 0;
}

troupepb::SegmentHeader without_keys(troupepb::SegmentHeader header) {
  hide_last_key(*header.mutable_position());
  hide_last_key(*header.mutable_base()->mutable_position());
  hide_last_key(*header.mutable_oldest_base()->mutable_position());
  return header;
}

std::string header_record(const troupepb::SegmentHeader& header) {
  troupepb::BackupSegment record;
  *record.mutable_header() = header;
  return record.SerializeAsString();
}

/// Cuts a record after its header, which comes first. Parsed changes take many times their size.
std::string without_changes(std::string record) {
  constexpr std::uint32_t header_tag = 0x0a;
  google::protobuf::io::CodedInputStream in{reinterpret_cast<const std::uint8_t*>(record.data()),
                                            static_cast<int>(record.size())};
  if (int size = 0; in.ReadTag() == header_tag && in.ReadVarintSizeAsInt(&size) && in.Skip(size))
    record.resize(static_cast<std::size_t>(in.CurrentPosition()));
  return record;
}

troupepb::BackupSegment parse_record(const std::string& name, const std::string& content) {
  troupepb::BackupSegment segment;
  const bool parsed = segment.ParseFromString(content);
  const auto& header = segment.header();
  if (!parsed || header.base().first_segment() == 0
      || header.base().first_segment() > header.number()
      || header.oldest_base().first_segment() > header.base().first_segment()
      || (name != head_name && name != segment_name(header.number())))
    throw corrupt_file_error(name, "invalid header");
  return segment;
}

} // namespace

backup_files::backup_files(const std::string& location, const std::function<bool()>& canceled,
                           age::keyring keys)
    : location_(location), target_(open_target(location, canceled)), canceled_(canceled),
      keys_(std::move(keys)) {}

backup_files::backup_files(backup_files&&) noexcept = default;
backup_files::~backup_files() = default;

bool backup_files::append(const troupepb::BackupSegment& segment) {
  const auto number = segment.header().number();
  const auto name = segment_name(number);
  const bool follows_own = appended_.number() != 0 && number == appended_.number() + 1;
  if (!follows_own)
    check_may_write();
  const bool encrypts = !keys_.recipients.empty();
  auto header = encrypts ? without_keys(segment.header()) : segment.header();
  const auto content = segment.SerializeAsString();
  const auto file = target_->create(name);
  file->write(encrypts ? encrypt_segment(name, header_record(header), content, keys_.recipients)
                       : pack_bytes(name, content));
  // A merge frees the name, so only a check afterwards is conclusive. Readers ignore the new file
  // then, and the next merge removes it.
  if (!file->commit() || exists(merged_name(number))) {
    head_is_stale_ = false;
    return false;
  }
  appended_ = std::move(header);
  head_is_stale_ = true;
  if (!follows_own || appended_.base().first_segment() == number
      || std::chrono::steady_clock::now() >= head_due_)
    write_head();
  return true;
}

/// Readers fail without a head, but an old one only makes the loss of later segments go unnoticed.
void backup_files::write_head() {
  const auto now = std::chrono::steady_clock::now();
  try {
    target_->overwrite(head_name,
                       pack_bytes(head_name, header_record(appended_), packed_format::extended));
    head_is_stale_ = false;
    head_due_ = is_s3_location(location_) ? now + head_period : now;
  } catch (const target_error& error) {
    if (!exists(head_name))
      throw;
    log::warn("failed to update the backup's head; changes and bases are still stored",
              {{"error", error.what()}});
    head_due_ = now + head_period;
  }
}

void backup_files::update_head() try {
  if (head_is_stale_ && has_segment(appended_.number()))
    write_head();
} catch (const target_error& error) {
  log::warn("failed to update the backup's head", {{"error", error.what()}});
}

void backup_files::check_may_write() {
  auto bases = target_->list("bases/");
  std::erase_if(bases, [](const auto& entry) { return number_of_base(entry.name) == UINT64_MAX; });
  if (!keys_.recipients.empty()) {
    if (!std::ranges::all_of(bases, is_encrypted_base, &target_entry::name))
      log::warn("the backup's older files are not encrypted, and stay until they expire");
    return;
  }
  // When encryption is turned on, segments come before the first encrypted base. The newest segment
  // is never merged.
  const auto start = target_->read(segment_name(last_unmerged_before(*target_, UINT64_MAX)), 0,
                                   age::version_line.size());
  if (age::is_age_file(start.value_or(""))
      || std::ranges::any_of(bases, is_encrypted_base, &target_entry::name))
    throw backup_refused("the backup is encrypted; add --encrypt-to, or use another location for "
                         "an unencrypted backup");
}

std::string backup_files::fetch_segment(std::uint64_t number) {
  check_canceled();
  if (prefetcher_ && prefetcher_->is_next(number))
    if (auto file = prefetcher_->take())
      return std::move(*file);
  auto found = fetch_segments(*target_, std::array{segment_extent{number}});
  if (found.empty())
    throw missing_file_error(segment_name(number));
  return std::move(found.at(number));
}

troupepb::BackupSegment backup_files::read_record(std::uint64_t number, bool with_changes) {
  const auto name = segment_name(number);
  const auto file = fetch_segment(number);
  try {
    if (!age::is_age_file(file))
      return parse_record(name, with_changes ? unpack_bytes(name, file)
                                             : without_changes(unpack_bytes(name, file)));
    return parse_record(name, with_changes ? decrypt_segment(name, file, keys_.identities)
                                           : segment_metadata(name, file));
  } catch (const backup_damaged& error) {
    if (!exists(merged_name(number)))
      throw;
    throw backup_damaged(fmt::format("{} (in {})", error.what(), merged_name(number)));
  }
}

troupepb::BackupSegment backup_files::read_segment(std::uint64_t number) {
  return read_record(number, true);
}

troupepb::SegmentHeader backup_files::read_header(std::uint64_t number) {
  return read_record(number, false).header();
}

void backup_files::read_ahead(std::uint64_t first, std::uint64_t last) {
  prefetcher_ = std::make_unique<segment_prefetcher>(
    segment_prefetcher::settings{location_, canceled_, read_ahead_connections, first, last});
}

bool backup_files::has_segment(std::uint64_t number) {
  return exists(segment_name(number)) || (number != 0 && exists(merged_name(number)));
}

troupepb::SegmentHeader backup_files::read_head() {
  check_canceled();
  std::string content;
  unpack_file(*target_, head_name, [&](std::string_view bytes) { content += bytes; });
  return parse_record(head_name, content).header();
}

std::uint64_t backup_files::last_segment_before(std::uint64_t end) {
  // In this order, a concurrent merge hides no segment.
  const auto unmerged = last_unmerged_before(*target_, end);
  const auto merged = numbers_before(*target_, "merged/", end);
  return merged.empty() ? unmerged
                        : std::max(unmerged, std::min(last_in_folder(merged.front()), end - 1));
}

void backup_files::merge_segments() {
  const auto newest = folder_of(last_unmerged_before(*target_, UINT64_MAX));
  std::string damage;
  for (const auto folder : numbers_before(*target_, "changes/", newest)) {
    check_canceled();
    try {
      merge_folder(*target_, location_, canceled_, folder);
    } catch (const backup_damaged& error) {
      damage = error.what();
    }
  }
  if (!damage.empty())
    throw backup_damaged(damage);
}

void backup_files::upload_base(const std::string& path, troupepb::BackupBase& base,
                               const std::function<void(std::uint64_t)>& on_progress) {
  check_may_write();
  const bool encrypts = !keys_.recipients.empty();
  const auto source = backup::open_file(path);
  base.set_file(fmt::format("bases/{:012}-{:016x}{}", base.replay_from(), draw_seed(),
                            encrypts ? encrypted_suffix : ""));
  base.set_size_bytes(source.bytes);
  const auto file = target_->create(base.file());
  std::string buffer(std::size_t{1} << 20, '\0');
  std::uint64_t read_bytes = 0;
  const auto next = [&] {
    check_canceled();
    const auto size = source.from(std::as_writable_bytes(std::span{buffer}));
    if (on_progress)
      on_progress(read_bytes += size);
    return std::string_view{buffer.data(), size};
  };
  const auto write = [&](std::string_view bytes) { file->write(bytes); };
  if (encrypts)
    encrypt_base(base.file(), next, keys_.recipients, write);
  else
    pack_stream(base.file(), next, write);
  if (!file->commit())
    throw target_error("backup file " + base.file() + " already exists");
}

void backup_files::read_base(const troupepb::BackupBase& base, const byte_sink& out) {
  if (is_encrypted_base(base.file()))
    decrypt_base(*target_, base.file(), keys_.identities, out);
  else
    unpack_file(*target_, base.file(), out);
}

bool backup_files::has_current_recipients(const troupepb::BackupBase& base) try {
  if (!is_encrypted_base(base.file()))
    return keys_.recipients.empty();
  auto& [name, recipients] = known_base_;
  if (name != base.file())
    known_base_ = {base.file(), base_recipients(*target_, base.file())};
  return std::ranges::equal(recipients, keys_.recipients, {}, {}, age::to_string);
} catch (const backup_damaged&) {
  return false;
}

removed_files backup_files::remove_before(const troupepb::BackupBase& oldest) {
  const auto end = oldest.replay_from();
  removed_files removed;
  const auto remove = [this](const std::string& name, std::uint64_t& count) {
    check_canceled();
    target_->remove(name);
    ++count;
  };
  for (const auto& entry : target_->list("bases/"))
    if (number_of_base(entry.name) < end)
      remove("bases/" + entry.name, removed.bases);
  for (const auto folder : numbers_before(*target_, "changes/", end))
    for (const auto number : numbers_before(*target_, segment_folder(folder), end))
      remove(segment_name(number), removed.segments);
  for (const auto folder : numbers_before(*target_, "merged/", folder_of(end)))
    remove(merged_name(folder), removed.segments);
  return removed;
}

std::string backup_files::restore_marker(std::uint64_t cluster) {
  return fmt::format("restores/{:016x}", cluster);
}

std::vector<std::string> backup_files::bases_and_markers() {
  std::vector<std::string> names;
  for (const auto* folder : {"bases/", "restores/"})
    for (const auto& entry : target_->list(folder))
      if (!entry.name.ends_with('/'))
        names.push_back(folder + entry.name);
  return names;
}

void backup_files::check(const std::string& name) {
  const auto discard = [this](std::string_view) { check_canceled(); };
  if (!is_encrypted_base(name))
    unpack_file(*target_, name, discard);
  else if (keys_.identities.empty())
    base_recipients(*target_, name);
  else
    decrypt_base(*target_, name, keys_.identities, discard);
}

void backup_files::check_canceled() const {
  if (canceled_ && canceled_())
    throw command_failed(exit_interrupted, "interrupted");
}

} // namespace troupe::ctl
