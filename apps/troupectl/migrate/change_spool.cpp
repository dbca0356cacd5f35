#include "apps/troupectl/migrate/change_spool.hpp"

#include "apps/troupectl/migrate/outage.hpp"

#include <cerrno>
#include <system_error>

namespace troupe::ctl {

namespace {

constexpr std::chrono::milliseconds spool_interval{100};

void check_spool(const std::ios& file) {
  if (!file)
    throw command_failed(exit_error, "cannot use the temporary file for etcd's changes: "
                                       + std::generic_category().message(errno));
}

} // namespace

change_spool::change_spool(context& it, const std::filesystem::path& near)
    : source_(it, false), storage_(temporary_file::unnamed(near)), file_(storage_.path()) {
  // The first read starts the watch. Its changes are older than the snapshot.
  thread_ = std::thread{&change_spool::follow, this, source_.read(source_.current(), 0).next()};
}

change_spool::~change_spool() {
  source_.cancel();
  thread_.join();
}

void change_spool::follow(troupepb::Position position) try {
  for (;;) {
    const auto page = retry_during_outage([&] { return source_.read(position, 0); });
    const auto revision = std::to_string(position.revision());
    if (page.outcome() == troupepb::ChangesResponse::GAP)
      throw base_outdated("etcd no longer has all changes after revision " + revision);
    if (page.outcome() != troupepb::ChangesResponse::OK)
      throw command_failed(exit_error, "etcd was restored or replaced after revision " + revision);
    position = page.next();
    std::unique_lock lock{mutex_};
    if (!page.changes().empty())
      push(page.SerializeAsString());
    changed_.wait_for(lock, spool_interval, [&] { return wanted_ || page.more(); });
    wanted_ = false;
  }
} catch (...) {
  const std::lock_guard lock{mutex_};
  failure_ = std::current_exception();
}

void change_spool::push(const std::string& page) {
  file_.seekp(write_offset_);
  check_spool(file_ << page.size() << '\n' << page << std::flush);
  write_offset_ = file_.tellp();
  changed_.notify_all();
}

std::string change_spool::pop() {
  std::streamsize size = 0;
  file_.seekg(read_offset_) >> size;
  file_.get();
  std::string page(size, '\0');
  check_spool(file_.read(page.data(), size));
  read_offset_ = file_.tellg();
  if (read_offset_ == write_offset_)
    read_offset_ = write_offset_ = 0;
  return page;
}

const troupepb::Change* change_spool::next() {
  if (consumed_ == page_.changes_size()) {
    std::unique_lock lock{mutex_};
    if (failure_)
      std::rethrow_exception(failure_);
    wanted_ = write_offset_ == 0;
    changed_.notify_all();
    if (!changed_.wait_for(lock, spool_interval, [this] { return write_offset_ > 0; }))
      return nullptr;
    if (!page_.ParseFromString(pop()))
      throw command_failed(exit_error, "the temporary file for etcd's changes is corrupt");
    consumed_ = 0;
  }
  return &page_.changes(consumed_++);
}

} // namespace troupe::ctl
