#include "apps/troupectl/backup/backup_files.hpp"

#include "actors/cli/value_text.hpp"
#include "actors/node/data/seed.hpp"
#include "storage/backup/backup_file.hpp"

#include <algorithm>
#include <cstdlib>
#include <fmt/format.h>

namespace troupe::ctl {

namespace {

/// One page of an S3 listing.
constexpr std::uint64_t segments_per_folder = 1000;
constexpr std::size_t number_digits = 12;
constexpr auto head_name = "head";

std::string segment_folder(std::uint64_t number) {
  return fmt::format("changes/{:012}/", number - number % segments_per_folder);
}

std::string segment_name(std::uint64_t number) {
  return fmt::format("{}{:012}", segment_folder(number), number);
}

/// Returns the number of a name that consists of one and `suffix_bytes` more, or else UINT64_MAX.
std::uint64_t number_in(std::string_view name, std::size_t suffix_bytes) {
  if (name.size() != number_digits + suffix_bytes)
    return UINT64_MAX;
  return cli::parse_number<std::uint64_t>(name.substr(0, number_digits)).value_or(UINT64_MAX);
}

std::uint64_t number_of_base(std::string_view name) {
  return number_in(name, std::string_view{"-0123456789abcdef"}.size());
}

/// Returns the numbers below `end` of a folder's files or subfolders, highest first.
std::vector<std::uint64_t> numbers_before(backup_target& target, const std::string& folder,
                                          std::uint64_t end) {
  std::vector<std::uint64_t> numbers;
  for (const auto& entry : target.list(folder))
    if (const auto number = number_in(entry.name, entry.name.ends_with('/') ? 1 : 0); number < end)
      numbers.push_back(number);
  std::ranges::reverse(numbers);
  return numbers;
}

} // namespace

bool backup_files::append(const troupepb::BackupSegment& segment) {
  const auto name = segment_name(segment.header().number());
  const auto file = target_->create(name);
  file->write(pack_bytes(name, segment.SerializeAsString()));
  if (!file->commit())
    return false;
  troupepb::BackupSegment head;
  *head.mutable_header() = segment.header();
  target_->overwrite(head_name, pack_bytes(head_name, head.SerializeAsString()));
  return true;
}

troupepb::BackupSegment backup_files::read_record(const std::string& name) {
  check_canceled();
  std::string content;
  unpack_file(*target_, name, [&](std::string_view bytes) { content += bytes; });
  troupepb::BackupSegment segment;
  const bool parsed = segment.ParseFromString(content);
  const auto& header = segment.header();
  if (!parsed || header.base().first_segment() == 0
      || header.base().first_segment() > header.number()
      || header.oldest_base().first_segment() > header.base().first_segment()
      || (name != head_name && name != segment_name(header.number())))
    throw backup_damaged("backup file " + name + " is corrupt: invalid header");
  return segment;
}

troupepb::BackupSegment backup_files::read_segment(std::uint64_t number) {
  return read_record(segment_name(number));
}

bool backup_files::has_segment(std::uint64_t number) {
  return exists(segment_name(number));
}

troupepb::SegmentHeader backup_files::read_head() {
  return read_record(head_name).header();
}

std::uint64_t backup_files::last_segment_before(std::uint64_t end) {
  for (const auto folder : numbers_before(*target_, "changes/", end))
    if (const auto found = numbers_before(*target_, segment_folder(folder), end); !found.empty())
      return found.front();
  return 0;
}

void backup_files::upload_base(const std::string& path, troupepb::BackupBase& base) {
  const auto source = backup::open_file(path);
  base.set_file(fmt::format("bases/{:012}-{:016x}", base.replay_from(), draw_seed()));
  base.set_size_bytes(source.bytes);
  const auto file = target_->create(base.file());
  std::string buffer(std::size_t{1} << 20, '\0');
  const auto next = [&] {
    check_canceled();
    return std::string_view{buffer.data(), source.from(std::as_writable_bytes(std::span{buffer}))};
  };
  pack_stream(base.file(), next, [&](std::string_view bytes) { file->write(bytes); });
  if (!file->commit())
    throw target_error("backup file " + base.file() + " already exists");
}

void backup_files::remove_before(const troupepb::BackupBase& oldest) {
  for (const auto& entry : target_->list("bases/"))
    if (number_of_base(entry.name) < oldest.replay_from())
      target_->remove("bases/" + entry.name);
  for (const auto folder : numbers_before(*target_, "changes/", oldest.replay_from())) {
    for (const auto number :
         numbers_before(*target_, segment_folder(folder), oldest.replay_from())) {
      check_canceled();
      target_->remove(segment_name(number));
    }
  }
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
  unpack_file(*target_, name, [this](std::string_view) { check_canceled(); });
}

void backup_files::check_canceled() const {
  if (canceled_ && canceled_())
    throw command_failed(exit_interrupted, "interrupted");
}

std::filesystem::path scratch_directory() {
  const char* set = std::getenv("TMPDIR");
  const std::string path = set != nullptr && *set != '\0' ? set : "/var/tmp";
  if (std::error_code error; !std::filesystem::is_directory(path, error))
    throw command_failed(exit_error, path + " is not a directory; set TMPDIR for temporary files");
  return std::filesystem::absolute(path);
}

} // namespace troupe::ctl
