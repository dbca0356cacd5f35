#include "actors/mesh/reminder_sender.hpp"

#include "actors/mesh/codec.hpp"
#include "actors/mesh/reminder_key.hpp"

#include <algorithm>
#include <fmt/format.h>

namespace troupe::meshes {

reminder_sender::reminder_sender(router_context& context, std::string service)
    : context_{context}, service_{std::move(service)},
      prefix_{reminder_prefix(context.options.prefix, service_)} {}

void reminder_sender::set_active(bool is_active) {
  if (std::exchange(is_active_, is_active) != is_active)
    restart();
}

void reminder_sender::restart() {
  const auto generation = ++generation_;
  if (watch_)
    unsubscribe(*std::exchange(watch_, std::nullopt));
  loaded_until_ = prefix_;
  is_reading_ = false;
  loaded_.clear();
  retry_.reset();
  if (!is_active_)
    return;
  context_.self->request(context_.store, caf::infinite, kv::watch{kv::prefix(prefix_)})
    .then(
      [=, this](kv::subscription_id watch) {
        if (generation != generation_)
          return unsubscribe(watch);
        watch_ = watch;
        step();
      },
      [=, this](const caf::error& failure) {
        if (generation == generation_)
          on_store_failed(kv::to_error(failure));
      });
}

void reminder_sender::unsubscribe(kv::subscription_id watch) const {
  context_.self->request(context_.store, caf::infinite, kv::unsubscribe{watch})
    .then([](kv::done) {}, [](const caf::error&) {});
}

void reminder_sender::on_store_failed(const kv::error& failure) {
  context_.report(fmt::format("cannot read the reminders of {:?}: {}", service_, failure.what()));
  context_.after(retry_delay, [this, generation = generation_] {
    if (generation == generation_)
      restart();
  });
}

void reminder_sender::on_ended(const kv::subscription_ended& ended) {
  if (ended.subscription == watch_)
    on_store_failed(ended.reason);
}

void reminder_sender::on_changes(const kv::changes& update) {
  if (update.subscription != watch_)
    return;
  for (const auto& event : update.events)
    if (event.deleted)
      loaded_.erase(event.current.key);
    else if (event.current.key < loaded_until_)
      load(event.current);
  step();
}

void reminder_sender::load(const kv::entry& stored) {
  if (const auto sent = sending_.find(stored.key); sent != sending_.end()) {
    if (stored.mod_revision > sent->second.mod_revision)
      retry_later(stored.key);
    return;
  }
  loaded_[stored.key] = stored.mod_revision;
  if (loaded_.size() > max_loaded)
    loaded_until_ = std::min(loaded_until_, loaded_.extract(std::prev(loaded_.end())).key());
}

bool reminder_sender::has_room() const {
  const auto is_recent = [since = context_.now() - retry_delay](const auto& each) {
    return each.second.sent > since;
  };
  return sending_.size() < max_loaded
         && std::cmp_less(std::ranges::count_if(sending_, is_recent), context_.options.window);
}

void reminder_sender::step() {
  if (!watch_)
    return;
  const auto now = context_.inbox->now();
  const auto later = reminder_bound(prefix_, now + std::chrono::milliseconds{1});
  while (!loaded_.empty() && loaded_.begin()->first < later) {
    if (!has_room())
      return wake_at(context_.now() + retry_delay);
    const auto next = loaded_.extract(loaded_.begin());
    send(next.key(), next.mapped());
  }
  if (is_reading_)
    return;
  if (loaded_until_ >= later && retry_ && retry_->second <= context_.now())
    loaded_until_ = std::min(loaded_until_, std::exchange(retry_, std::nullopt)->first);
  if (loaded_until_ < later)
    return read_page(now);
  const auto& next =
    loaded_.empty() ? loaded_until_ : std::min(loaded_until_, loaded_.begin()->first);
  const auto wait =
    due_of(std::string_view{next}.substr(prefix_.size())).value_or(now + retry_delay) - now;
  wake_at(
    std::min(context_.now()
               + std::clamp<std::chrono::milliseconds>(wait, std::chrono::milliseconds{1}, horizon),
             retry_ ? retry_->second : time_point::max()));
}

void reminder_sender::wake_at(time_point when) {
  if (when >= wakeup_)
    return;
  wakeup_ = when;
  context_.after(std::chrono::ceil<std::chrono::milliseconds>(when - context_.now()), [=, this] {
    if (wakeup_ != when)
      return;
    wakeup_ = time_point::max();
    step();
  });
}

void reminder_sender::read_page(reminder::time now) {
  is_reading_ = true;
  // Moved ahead first, so that the watch loads the keys that are written during the read.
  const auto first = std::exchange(loaded_until_, reminder_bound(prefix_, now + horizon));
  const kv::range read{.keys = kv::between(first, loaded_until_), .limit = page_keys};
  context_.self->request(context_.store, caf::infinite, read)
    .then(
      [this, generation = generation_](const kv::range_result& page) {
        if (generation != generation_)
          return;
        is_reading_ = false;
        for (const auto& stored : page.entries)
          load(stored);
        if (page.next)
          loaded_until_ = std::min(loaded_until_, page.entries.back().key + '\0');
        step();
      },
      [this, generation = generation_](const caf::error& failure) {
        if (generation == generation_)
          on_store_failed(kv::to_error(failure));
      });
}

void reminder_sender::send(const std::string& key, std::int64_t mod_revision) {
  const auto rest = key.substr(prefix_.size());
  const auto due = due_of(rest);
  const auto name_at = rest.rfind('/') + 1;
  if (!due || name_at < due_digits + 2)
    return context_.report(fmt::format("ignoring the key {:?}, which is not a reminder", key));
  destination to{service_};
  if (name_at > due_digits + 2)
    to.entity = rest.substr(due_digits + 1, name_at - due_digits - 2);
  sending_[key] = {mod_revision, context_.now()};
  // The actor may store the same reminder again, and a restore may bring it back.
  auto is_unchanged = kv::mod_revision(key) < mod_revision + 1;
  is_unchanged.cluster = context_.keys.cluster();
  const auto on_error = [=, this](const caf::error& failure) {
    context_.report(fmt::format("will repeat the reminder {:?}: {}", key,
                                describe(context_.self->system(), failure)));
    finish(key, false);
  };
  const auto on_response = [=, this](const caf::message& response) {
    if (response.match_elements<caf::error>() && response.get_as<caf::error>(0))
      return on_error(response.get_as<caf::error>(0));
    context_.self
      ->request(context_.store, caf::infinite, kv::txn{}.when(is_unchanged).then(kv::erase{key}))
      .then([=, this](const kv::txn_result& result) { finish(key, result.succeeded); }, on_error);
  };
  context_.request(make_proxy(context_.inbox, std::move(to), interface_of<reminded_actor>()),
                   caf::make_message(reminder{rest.substr(name_at), *due}), on_response);
}

void reminder_sender::finish(const std::string& key, bool is_deleted) {
  sending_.erase(key);
  if (!is_deleted)
    retry_later(key);
  step();
}

void reminder_sender::retry_later(const std::string& key) {
  if (retry_)
    retry_->first = std::min(retry_->first, key);
  else
    retry_.emplace(key, context_.now() + retry_delay);
}

} // namespace troupe::meshes
