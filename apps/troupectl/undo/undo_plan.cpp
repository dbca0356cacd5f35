#include "apps/troupectl/undo/undo_plan.hpp"

#include "actors/cli/value_text.hpp"
#include "apps/troupectl/backup/backup_files.hpp"
#include "storage/fs/crc32c.hpp"
#include "storage/fs/temporary_file.hpp"

#include <algorithm>
#include <cstdlib>
#include <fcntl.h>
#include <utility>

namespace troupe::ctl {

namespace {

constexpr std::string_view plan_format = "troupe undo plan 2";
constexpr std::size_t max_record_bytes = 1 << 30;

std::uint32_t checksum_of(std::string_view bytes) {
  return storage::crc32c(std::as_bytes(std::span{bytes}));
}

std::string record_of(std::string_view bytes) {
  return std::to_string(bytes.size()) + " " + std::to_string(checksum_of(bytes)) + "\n"
         + std::string{bytes};
}

[[noreturn]] void fail_plan(const std::string& action) {
  throw std::system_error{errno, std::generic_category(), "cannot " + action};
}

} // namespace

undo_plan::undo_plan() : file_(temporary_file::unnamed(scratch_directory()).path()) {}

undo_plan::undo_plan(const std::string& path) : path_(path), file_(path) {
  if (!file_)
    fail_plan("open " + path);
  const auto format = read_record();
  if (format != plan_format && format != "troupe undo plan 1")
    throw command_failed(exit_error, path + " has a format that this troupectl does not know");
  header.cluster_id = cli::parse_number<std::uint64_t>(read_record()).value_or(0);
  auto revision = read_record();
  if (format == plan_format) {
    header.inverse_arguments = read_record();
  } else { // One record has "--to-revision=N" and the other arguments.
    const auto end = std::min(revision.find(' '), revision.size());
    header.inverse_arguments = revision.substr(end);
    revision = revision.substr(0, end).erase(0, revision.find('=') + 1);
  }
  header.revision = cli::parse_number<std::int64_t>(revision).value_or(0);
  first_step_offset_ = file_.tellg();
  while (!read_record().empty())
    ++step_count_;
  while (file_.get() == '.')
    ++finished_count_;
  file_.clear();
}

void undo_plan::add(const undo_step& step) {
  if (!(file_ << record_of(step.SerializeAsString()) << std::flush))
    fail_plan("write the plan in " + scratch_directory().string());
  ++step_count_;
}

void undo_plan::for_each(const std::function<void(const undo_step&)>& visit) {
  file_.seekg(first_step_offset_);
  undo_step step;
  for (std::int64_t index = 0; index < step_count_; ++index) {
    if (!step.ParseFromString(read_record()))
      throw command_failed(exit_error, path_ + " has a malformed step");
    if (index >= finished_count_)
      visit(step);
  }
}

void undo_plan::for_each_batch(std::int64_t max_operations,
                               const std::function<void(std::vector<undo_step>)>& visit) {
  undo_batcher batcher{max_operations};
  std::vector<undo_step> batch;
  for_each([&](const undo_step& step) {
    if (batcher.add(step) && !batch.empty())
      visit(std::exchange(batch, {}));
    batch.push_back(step);
  });
  visit(std::move(batch));
}

void undo_plan::save() {
  auto path = (scratch_directory() / "troupe-undo-XXXXXX").string();
  const int descriptor = ::mkostemp(path.data(), O_CLOEXEC);
  if (descriptor < 0)
    fail_plan("save the plan in " + scratch_directory().string());
  temporary_file saved{descriptor, path, "cannot write " + path};
  saved.write(record_of(plan_format) + record_of(std::to_string(header.cluster_id))
              + record_of(std::to_string(header.revision)) + record_of(header.inverse_arguments));
  for_each([&](const undo_step& step) { saved.write(record_of(step.SerializeAsString())); });
  saved.write(record_of(""));
  saved.commit(path);
  path_ = path;
}

void undo_plan::mark_finished(std::size_t count) const {
  // No fsync: a repeated step fails its guard, unless its key is absent again.
  if (!(std::ofstream{path_, std::ios::app} << std::string(count, '.') << std::flush))
    fail_plan("write " + path_);
}

std::string undo_plan::read_record() {
  std::size_t size = 0;
  std::uint32_t checksum = 0;
  if (file_ >> size >> checksum && file_.get() == '\n' && size <= max_record_bytes) {
    std::string bytes(size, '\0');
    if (file_.read(bytes.data(), std::ssize(bytes)) && checksum_of(bytes) == checksum)
      return bytes;
  }
  throw command_failed(exit_error, (path_.empty() ? "the temporary file" : path_)
                                     + " is corrupt, or not an undo plan");
}

} // namespace troupe::ctl
