#include "actors/sim/cluster/bug_engines.hpp"

#include "storage/mvcc/lease_key.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <optional>
#include <random>
#include <utility>
#include <vector>

namespace troupe::sim {

namespace {

using storage::family;

/// Remembers what it hands on.
class recorded_batch final : public storage::write_batch {
public:
  enum class change_kind { put_version, erase_version, put, erase, erase_range };

  struct change {
    change_kind kind;
    family where;
    /// Of a version.
    std::int64_t at;
    std::string key;
    std::function<void(storage::write_batch&)> repeat;
  };

  explicit recorded_batch(std::unique_ptr<storage::write_batch> real) : real(std::move(real)) {}

  void put_version(std::string_view key, std::int64_t at, std::string_view value) override {
    std::string k{key};
    std::string v{value};
    note(
      {change_kind::put_version, family::data, at, k, [=](auto& to) { to.put_version(k, at, v); }});
  }

  void erase_version(std::string_view key, std::int64_t at) override {
    std::string k{key};
    note({change_kind::erase_version, family::data, at, k,
          [=](auto& to) { to.erase_version(k, at); }});
  }

  void put(family where, std::string_view key, std::string_view value) override {
    std::string k{key};
    std::string v{value};
    note({change_kind::put, where, 0, k, [=](auto& to) { to.put(where, k, v); }});
  }

  void erase(family where, std::string_view key) override {
    std::string k{key};
    note({change_kind::erase, where, 0, k, [=](auto& to) { to.erase(where, k); }});
  }

  void erase_range(family where, std::string_view begin, std::string_view end) override {
    std::string b{begin};
    std::string e{end};
    note({change_kind::erase_range, where, 0, b, [=](auto& to) { to.erase_range(where, b, e); }});
  }

  void clear() override {
    real->clear();
    changes.clear();
  }

  bool empty() const override {
    return real->empty();
  }

  std::size_t bytes() const override {
    return real->bytes();
  }

  std::unique_ptr<storage::write_batch> real;
  std::vector<change> changes;

private:
  void note(change what) {
    what.repeat(*real);
    changes.push_back(std::move(what));
  }
};

/// Leaves out some of what it is to write, the same on every machine.
class careless_engine final : public crashable_engine {
public:
  careless_engine(storage::memory_disk& disk, const std::string& directory, planted_bug bug)
      : crashable_engine(disk, directory), bug_(bug) {
    if (bug == planted_bug::forget_leases)
      erase_leases();
  }

  std::unique_ptr<storage::write_batch> make_batch() const override {
    return std::make_unique<recorded_batch>(memory_engine::make_batch());
  }

  void write(storage::write_batch& batch) override {
    const auto& changes = static_cast<recorded_batch&>(batch).changes;
    auto kept = memory_engine::make_batch();
    for (std::size_t i = 0; i < changes.size(); ++i)
      if (!leaves_out(changes, i))
        changes[i].repeat(*kept);
    memory_engine::write(*kept);
  }

private:
  using kind = recorded_batch::change_kind;

  static bool is_version(const recorded_batch::change& x) {
    return x.kind == kind::put_version || x.kind == kind::erase_version;
  }

  static bool ends_lease(const recorded_batch::change& x) {
    return x.kind == kind::erase && x.where == family::lease && !mvcc::is_attachment(x.key);
  }

  bool leaves_out(const std::vector<recorded_batch::change>& all, std::size_t i) const {
    const auto& x = all[i];
    switch (bug_) {
    case planted_bug::drop_tombstone:
      return x.kind == kind::erase_version && x.at % 16 == 0;
    case planted_bug::half_txn:
      return is_version(x) && x.at % 8 == 0
             && std::any_of(all.begin(), all.begin() + static_cast<std::ptrdiff_t>(i),
                            [&](const auto& y) { return is_version(y) && y.at == x.at; });
    case planted_bug::revoke_leaves_keys:
      return x.kind == kind::erase_version && std::ranges::any_of(all, ends_lease);
    case planted_bug::lose_history:
      // The key begins with the revision, big-endian.
      return x.kind == kind::put && x.where == family::events && x.key.at(7) % 16 == 0;
    default:
      return false;
    }
  }

  void erase_leases() {
    auto batch = memory_engine::make_batch();
    memory_engine::latest().visit(family::lease, {}, std::nullopt, [&](std::string_view key, auto) {
      batch->erase(family::lease, key);
      return true;
    });
    memory_engine::write(*batch);
  }

  planted_bug bug_;
};

/// Hides tombstones from scans of all versions. Other reads are correct.
class tombstone_hiding_engine final : public crashable_engine, storage::read_view {
public:
  using crashable_engine::crashable_engine;

  const read_view& latest() const override {
    return *this;
  }

private:
  using bound = std::optional<std::string_view>;

  void visit_all_versions(std::string_view begin, bound end, bool fill_cache,
                          const version_visitor& visitor) const override {
    memory_engine::latest().visit_all_versions(
      begin, end, fill_cache,
      [&](auto key, auto at, auto value) { return !value || visitor(key, at, value); });
  }

  found get_version(std::string_view key, std::int64_t at, std::string& value) const override {
    return memory_engine::latest().get_version(key, at, value);
  }

  std::optional<found> get_cached_version(std::string_view key, std::int64_t at,
                                          std::size_t max_bytes,
                                          std::string& value) const override {
    return memory_engine::latest().get_cached_version(key, at, max_bytes, value);
  }

  found visit_versions(std::string_view begin, bound end, std::int64_t at,
                       const shower& show) const override {
    return memory_engine::latest().visit_versions(begin, end, at, show);
  }

  bool get(family where, std::string_view key, std::string& value) const override {
    return memory_engine::latest().get(where, key, value);
  }

  void visit(family where, std::string_view begin, bound end, const shower& show) const override {
    memory_engine::latest().visit(where, begin, end, show);
  }

  std::unique_ptr<walker> walk(family where) const override {
    return memory_engine::latest().walk(where);
  }
};

/// Takes for flushed what is written.
class boastful_engine final : public crashable_engine {
public:
  using crashable_engine::crashable_engine;

  std::optional<std::string> durable(std::string_view meta_key) const override {
    std::optional<std::string> result;
    latest().visit(family::meta, meta_key, std::nullopt,
                   [&](std::string_view key, std::string_view value) {
                     if (key == meta_key)
                       result = value;
                     return false;
                   });
    return result;
  }
};

/// What a crash leaves of it is not one of its flush points.
class forgetful_engine final : public crashable_engine {
public:
  forgetful_engine(storage::memory_disk& disk, const std::string& directory, planted_bug bug,
                   std::uint64_t seed)
      : crashable_engine(disk, directory), disk_(disk), directory_(directory), bug_(bug),
        random_(seed) {}

  std::unique_ptr<storage::write_batch> make_batch() const override {
    return std::make_unique<recorded_batch>(memory_engine::make_batch());
  }

  void write(storage::write_batch& batch) override {
    auto& recorded = static_cast<recorded_batch&>(batch);
    memory_engine::write(*recorded.real);
    unflushed_.push_back(recorded.changes);
  }

  void flush_silently() override {}

  void flush() override {
    memory_engine::flush();
    unflushed_.clear();
  }

  void compact(bool data_too) override {
    memory_engine::compact(data_too);
    unflushed_.clear();
  }

  void crash(std::size_t) override {
    memory_engine::crash();
    if (unflushed_.size() < 3)
      return;
    storage::memory_engine left{disk_, directory_};
    // Some time before the crash it wrote by itself.
    unflushed_.resize(unflushed_.size() - random_() % (unflushed_.size() / 2));
    const auto chosen = random_() % (unflushed_.size() - 1);
    for (std::size_t i = 0; i < unflushed_.size(); ++i) {
      if (bug_ == planted_bug::lose_batch && i == chosen)
        continue;
      auto batch = left.make_batch();
      for (const auto& change : unflushed_[i])
        if (bug_ != planted_bug::repeat_apply || i <= chosen || change.where != family::meta)
          change.repeat(*batch);
      left.write(*batch);
    }
  }

private:
  storage::memory_disk& disk_;
  std::string directory_;
  planted_bug bug_;
  std::mt19937_64 random_;
  std::vector<std::vector<recorded_batch::change>> unflushed_;
};

/// What comes from another member takes the place of the own state, but for what the bug says.
class careless_state_files final : public storage::state_files {
public:
  careless_state_files(std::shared_ptr<storage::state_files> real, storage::memory_disk& stores,
                       planted_bug bug)
      : real_(std::move(real)), stores_(stores), bug_(bug) {}

  std::vector<snapshot_file> list(const std::string& checkpoint) override {
    auto files = real_->list(checkpoint);
    if (bug_ != planted_bug::old_snapshot)
      return files;
    if (first_.empty())
      for (const auto& file : files)
        first_.emplace_back(
          file, real_->read(checkpoint, file.name, 0, static_cast<std::uint32_t>(file.bytes)));
    files.clear();
    for (const auto& [file, content] : first_)
      files.push_back(file);
    return files;
  }

  std::string read(const std::string& checkpoint, const std::string& name, std::uint64_t offset,
                   std::uint32_t bytes) override {
    for (const auto& [file, content] : first_)
      if (file.name == name)
        return content.substr(offset, bytes);
    return real_->read(checkpoint, name, offset, bytes);
  }

  void remove(const std::string& checkpoint) override {
    real_->remove(checkpoint);
  }

  void install(const std::string& incoming, const std::string& directory) override {
    const auto before = stores_.directories[directory].durable;
    real_->install(incoming, directory);
    auto& state = stores_.directories.at(directory).durable;
    auto plain = [](auto& of, family which) -> auto& { return of.plain[storage::index(which)]; };
    if (bug_ == planted_bug::half_snapshot) {
      const auto half = static_cast<std::ptrdiff_t>(state.data.size() / 2);
      state.data.erase(std::next(state.data.begin(), half), state.data.end());
    } else if (bug_ == planted_bug::snapshot_without_leases) {
      plain(state, family::lease).clear();
    } else if (const auto own = plain(before, family::meta).find("configuration");
               bug_ == planted_bug::snapshot_keeps_members
               && own != plain(before, family::meta).end()) {
      plain(state, family::meta)[own->first] = own->second;
      plain(state, family::member) = plain(before, family::member);
    }
  }

private:
  std::shared_ptr<storage::state_files> real_;
  storage::memory_disk& stores_;
  planted_bug bug_;
  /// Of the first checkpoint: each file and what it holds.
  std::vector<std::pair<snapshot_file, std::string>> first_;
};

/// Small, so that a state has several.
constexpr std::size_t bytes_per_state_file = 1500;

} // namespace

std::unique_ptr<crashable_engine> open_engine(storage::memory_disk& disk,
                                              const std::string& directory, planted_bug bug,
                                              std::uint64_t seed) {
  switch (bug) {
  case planted_bug::lose_batch:
  case planted_bug::repeat_apply:
    return std::make_unique<forgetful_engine>(disk, directory, bug, seed);
  case planted_bug::resume_misses_deletions:
    return std::make_unique<tombstone_hiding_engine>(disk, directory);
  case planted_bug::cut_unflushed_log:
    return std::make_unique<boastful_engine>(disk, directory);
  case planted_bug::drop_tombstone:
  case planted_bug::half_txn:
  case planted_bug::revoke_leaves_keys:
  case planted_bug::lose_history:
  case planted_bug::forget_leases:
    return std::make_unique<careless_engine>(disk, directory, bug);
  default:
    return std::make_unique<crashable_engine>(disk, directory);
  }
}

std::shared_ptr<storage::state_files> state_files_of(planted_bug bug, storage::memory_disk& stores,
                                                     storage::file_system& incoming) {
  auto real = std::make_shared<storage::memory_state_files>(stores, incoming, bytes_per_state_file);
  switch (bug) {
  case planted_bug::half_snapshot:
  case planted_bug::old_snapshot:
  case planted_bug::snapshot_keeps_members:
  case planted_bug::snapshot_without_leases:
    return std::make_shared<careless_state_files>(std::move(real), stores, bug);
  default:
    return real;
  }
}

} // namespace troupe::sim
