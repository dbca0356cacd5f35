#include "actors/client/api/cache_state.hpp"

#include <utility>

namespace troupe::clients {

namespace {

constexpr std::size_t cache_update_bytes = std::size_t{1} << 20;

mvcc::key_value take_entry(kv::entry& x) {
  return {std::move(x.key), std::move(x.value), x.create_revision,
          x.mod_revision,   x.version,          x.lease};
}

kv::entry copy_entry(const mvcc::key_value_view& x) {
  return {std::string{x.key}, std::string{x.value},
          x.create_revision,  x.mod_revision,
          x.version,          x.lease};
}

} // namespace

bool cache_state::apply(kv::changes update) {
  // Readers wait neither for the building of a new copy nor for the destruction of the old one.
  std::unique_ptr<range_copy> loaded;
  if (update.reset) {
    loaded = std::make_unique<range_copy>(update.revision);
    for (auto& event : std::exchange(update.events, {}))
      loaded->load(take_entry(event.current));
  }
  const std::scoped_lock lock{mutex_};
  if (end_)
    return true;
  if (update.reset) {
    std::swap(copy_, loaded);
    ++generation_;
  }
  // The newest update stays in the history even if it is larger than that.
  if (!update.events.empty() && copy_->history_bytes() > options_.history_bytes)
    copy_->shrink_to(copy_->bytes() - copy_->history_bytes() + options_.history_bytes);
  for (auto& event : update.events)
    copy_->apply({.kind = event.deleted ? mvcc::event::type::deletion : mvcc::event::type::put,
                  .kv = take_entry(event.current)});
  copy_->advance(update.revision);
  if (!copy_->shrink_to(options_.max_bytes))
    return false;
  if (update.reset || !update.events.empty())
    wake_all();
  changed_.notify_all();
  return true;
}

void cache_state::end(const kv::error& reason) {
  const std::scoped_lock lock{mutex_};
  end_ = end_.value_or(reason);
  copy_.reset();
  wake_all();
  changed_.notify_all();
}

kv::range_result cache_state::list(const kv::key_range& keys, std::int64_t revision) const {
  const auto range = mvcc::key_range::of(keys.key, keys.range_end);
  if (!keys_.covers(range))
    throw kv::error{kv::error_code::invalid_argument,
                    "the read of \"" + keys.key + "\" is outside the range of this cache"};
  const std::scoped_lock lock{mutex_};
  throw_if_ended();
  kv::range_result result{.revision = revision > 0 ? revision : copy_->revision()};
  const auto error = copy_->visit(range, result.revision, [&](const mvcc::key_value_view& found) {
    result.entries.push_back(copy_entry(found));
    return true;
  });
  if (error != errc::none)
    throw kv::error{error == errc::compacted ? kv::error_code::compacted
                                             : kv::error_code::future_revision,
                    "the cache has revisions " + std::to_string(copy_->compacted()) + " to "
                      + std::to_string(copy_->revision()) + ", not " + std::to_string(revision)};
  result.count = std::ssize(result.entries);
  return result;
}

cache_state::position cache_state::current() const {
  const std::scoped_lock lock{mutex_};
  throw_if_ended();
  return {generation_, copy_->revision()};
}

bool cache_state::wait_for(position wanted, std::chrono::milliseconds timeout,
                           const std::stop_token& stop) const {
  std::unique_lock lock{mutex_};
  const bool reached = changed_.wait_for(lock, stop, bounded(timeout), [&] {
    return end_
           || (copy_ && generation_ >= wanted.generation && copy_->revision() >= wanted.revision);
  });
  throw_if_ended();
  return reached;
}

std::optional<result_or_error<kv::changes>> cache_state::next(cursor& reader) {
  const std::scoped_lock lock{mutex_};
  if (end_)
    return *end_;
  auto& reached = reader.reached;
  if (reached.generation != generation_ || reached.revision < copy_->compacted()) {
    reached = {generation_, copy_->revision()};
    reader.has_keys = false;
  }
  kv::changes update{.subscription = reader.id, .reset = !std::exchange(reader.has_keys, true)};
  const auto add = [&](const mvcc::key_value_view& now, const mvcc::key_value_view* old = nullptr) {
    update.events.push_back({.deleted = now.version == 0, .current = copy_entry(now)});
    if (old != nullptr)
      update.events.back().previous = copy_entry(*old);
    return true;
  };
  if (update.reset)
    copy_->visit(keys_, reached.revision, add);
  else
    reached.revision = copy_->replay(reached.revision, cache_update_bytes, add);
  update.revision = reached.revision;
  if (update.reset || !update.events.empty())
    return update;
  idle_.insert(&reader);
  return std::nullopt;
}

void cache_state::forget(cursor& reader) {
  const std::scoped_lock lock{mutex_};
  idle_.erase(&reader);
}

void cache_state::throw_if_ended() const {
  if (end_)
    throw kv::error{*end_};
}

void cache_state::wake_all() {
  for (const auto* reader : std::exchange(idle_, {}))
    reader->wake();
}

} // namespace troupe::clients
