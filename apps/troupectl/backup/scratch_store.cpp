#include "apps/troupectl/backup/scratch_store.hpp"

#include "actors/node/data/stopped_store.hpp"
#include "storage/backup/backup_writer.hpp"
#include "storage/mvcc/digest.hpp"
#include "storage/requests/key_value_message.hpp"

namespace troupe::ctl {

scratch_store::scratch_store(backup_restorer& from, const backup_moment& moment)
    : directory_(scratch_directory(), "troupectl-") {
  restore_order order;
  order.data_dir = directory_.path();
  order.name = "scratch";
  order.initial_cluster = {{.name = order.name, .peer_urls = {"http://localhost:2380"}}};
  // The caller has no flag for it, and no member ever starts on this directory.
  order.import_options.ignore_corrupt_alarm = true;
  from.restore(moment, order);
  restored_ = std::make_unique<stopped_store>(directory_.path());
}

scratch_store::~scratch_store() = default;

page_source scratch_store::pages(const paged_range& range) const {
  return [this, rest = mvcc::key_range::of(range.key, range.end)](pb::RangeResponse& page) mutable {
    constexpr std::size_t page_bytes = std::size_t{1} << 20;
    page.Clear();
    std::size_t bytes = 0;
    const auto snapshot = restored_->store().snapshot();
    const auto result =
      snapshot->visit(rest, snapshot->revision(), [&](const mvcc::key_value_view& kv) {
        auto& added = *page.add_kvs();
        troupe::read::assign(added, kv, true);
        bytes += added.ByteSizeLong();
        return bytes < page_bytes;
      });
    if (result != errc::none)
      throw command_failed(exit_error, "cannot read the keys restored to " + directory_.path());
    if (page.kvs().empty())
      return false;
    rest.begin = page.kvs().rbegin()->key() + '\0';
    return true;
  };
}

void scratch_store::check_keys(const restore_progress& shown) const {
  auto& store = restored_->store();
  const auto pinned = store.pin();
  mvcc::digest_walk walk{pinned->view(), store.revision(), mvcc::digest_walk::scope::keys};
  while (!walk.done()) {
    shown.check_canceled();
    walk.step(1000);
  }
  if (walk.result() != store.digest().keys)
    throw command_failed(exit_error, "the keys restored to " + directory_.path()
                                       + " do not match their hash; check that disk");
}

void scratch_store::save(temporary_file& file, const restore_progress& shown) const {
  backup::backup_writer writer{restored_->store().pin(), {}};
  for (std::string piece; !writer.done(); piece.clear()) {
    shown.check_canceled();
    writer.next(piece);
    file.write(piece);
  }
  file.write(writer.digest());
}

} // namespace troupe::ctl
