#include "actors/mesh/reminder_sender.hpp"

#include "actors/mesh/codec.hpp"
#include "actors/mesh/reminder_key.hpp"
#include "actors/mesh/shard_plan.hpp"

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
  deleted_while_reading_.clear();
  loaded_.clear();
  held_.clear();
  for (auto& [key, sent] : sending_)
    sent.is_outdated = true;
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
  for (const auto& event : update.events) {
    const auto& key = event.current.key;
    if (const auto sent = sending_.find(key); sent != sending_.end())
      sent->second.is_outdated = true;
    if (!event.deleted) {
      if (key < loaded_until_)
        load(event.current);
      continue;
    }
    loaded_.erase(key);
    held_.erase(key);
    if (is_reading_)
      deleted_while_reading_.insert(key);
  }
  step();
}

void reminder_sender::load(const kv::entry& stored) {
  if (const auto sent = sending_.find(stored.key); sent != sending_.end()) {
    if (stored.mod_revision > sent->second.mod_revision)
      read_again(stored.key);
    return;
  }
  if (const auto held = held_.find(stored.key); held != held_.end()) {
    held->second.mod_revision = std::max(held->second.mod_revision, stored.mod_revision);
    if (!held->second.is_released)
      return;
  }
  loaded_[stored.key] = stored.mod_revision;
  if (loaded_.size() > max_loaded)
    loaded_until_ = std::min(loaded_until_, loaded_.extract(std::prev(loaded_.end())).key());
}

std::size_t reminder_sender::overdue() const {
  const auto due = loaded_.lower_bound(reminder_bound(prefix_, context_.inbox->now()));
  return sending_.size() + held_.size()
         + static_cast<std::size_t>(std::count_if(
           loaded_.begin(), due, [this](const auto& each) { return !held_.contains(each.first); }));
}

std::optional<std::string> reminder_sender::entity_of(const std::string& key) const {
  const auto rest = key.substr(prefix_.size());
  const auto name_at = rest.rfind('/') + 1;
  if (!due_of(rest) || name_at < due_digits + 2)
    return std::nullopt;
  return rest.substr(due_digits + 1, name_at - due_digits - 2);
}

bool reminder_sender::dispatch(const std::string& key, std::int64_t mod_revision) {
  const auto entity = entity_of(key);
  if (!entity) {
    context_.report(fmt::format("ignoring the key {:?}, which is not a reminder", key));
    return true;
  }
  const auto busy = busy_.find(*entity);
  // A backlog in the mailbox would delay the entity's other requests.
  if (busy != busy_.end() && busy->second.sent * 10 >= context_.options.window) {
    if (hold(key, mod_revision))
      busy->second.waiting.push_back(key);
    return true;
  }
  const auto is_recent = [since = context_.now() - retry_delay](const auto& each) {
    return each.second.since > since;
  };
  if (sending_.size() >= max_loaded
      || (busy == busy_.end()
          && std::cmp_greater_equal(std::ranges::count_if(busy_, is_recent),
                                    context_.options.window)))
    return false;
  send(key, mod_revision, *entity);
  return true;
}

bool reminder_sender::hold(const std::string& key, std::int64_t mod_revision) {
  if (held_.size() >= max_held && !held_.contains(key)) {
    read_again(key);
    return false;
  }
  auto& held = held_[key];
  held = {mod_revision, held.failures};
  return true;
}

void reminder_sender::step() {
  if (!watch_)
    return;
  const auto now = context_.inbox->now();
  const auto later = reminder_bound(prefix_, now + std::chrono::milliseconds{1});
  while (!loaded_.empty() && loaded_.begin()->first < later) {
    if (!dispatch(loaded_.begin()->first, loaded_.begin()->second))
      return wake_at(context_.now() + retry_delay);
    loaded_.erase(loaded_.begin());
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
          if (!deleted_while_reading_.contains(stored.key))
            load(stored);
        deleted_while_reading_.clear();
        if (page.next)
          loaded_until_ = std::min(loaded_until_, page.entries.back().key + '\0');
        step();
      },
      [this, generation = generation_](const caf::error& failure) {
        if (generation == generation_)
          on_store_failed(kv::to_error(failure));
      });
}

void reminder_sender::send(const std::string& key, std::int64_t mod_revision,
                           const std::string& entity) {
  const auto held = held_.extract(key);
  destination to{.name = service_, .attempt = held ? held.mapped().failures + 1 : 1};
  if (!entity.empty())
    to.entity = entity;
  sending_[key] = {mod_revision, to.attempt};
  ++busy_.try_emplace(entity, busy_entity{context_.now()}).first->second.sent;
  // The actor may store the same reminder again, and a restore may bring it back.
  auto is_unchanged = kv::mod_revision(key) < mod_revision + 1;
  is_unchanged.cluster = context_.keys.cluster();
  const auto on_error = [=, this](const caf::error& failure) {
    context_.report(fmt::format("will repeat the reminder {:?}: {}", key,
                                describe(context_.self->system(), failure)));
    finish(key, entity, result::failed);
  };
  const auto on_response = [=, this](const caf::message& response) {
    if (response.match_elements<caf::error>() && response.get_as<caf::error>(0))
      return on_error(response.get_as<caf::error>(0));
    context_.self
      ->request(context_.store, caf::infinite, kv::txn{}.when(is_unchanged).then(kv::erase{key}))
      .then(
        [=, this](const kv::txn_result& done) {
          finish(key, entity, done.succeeded ? result::deleted : result::changed);
        },
        on_error);
  };
  const reminder due{key.substr(key.rfind('/') + 1),
                     due_of(key.substr(prefix_.size())).value_or(reminder::time{})};
  context_.request(make_proxy(context_.inbox, std::move(to), interface_of<reminded_actor>()),
                   caf::make_message(due), on_response);
}

void reminder_sender::finish(const std::string& key, const std::string& entity, result outcome) {
  const auto sent = sending_.extract(key).mapped();
  if (outcome == result::failed && !sent.is_outdated)
    back_off(key, sent);
  else if (outcome != result::deleted)
    read_again(key);
  auto& busy = busy_.at(entity);
  const auto others = --busy.sent;
  while (busy.sent == others && !busy.waiting.empty()) {
    const auto next = std::move(busy.waiting.front());
    busy.waiting.pop_front();
    if (const auto held = held_.find(next); held != held_.end() && !held->second.is_released)
      send(next, held->second.mod_revision, entity);
  }
  if (busy.sent == 0)
    busy_.erase(entity);
  step();
}

void reminder_sender::back_off(const std::string& key, const attempt& failed) {
  if (!hold(key, failed.mod_revision))
    return;
  held_[key].failures = failed.number;
  const std::chrono::milliseconds delay =
    std::min(retry_delay * (1 << std::min(failed.number - 1, 10U)), max_retry_delay);
  // Reminders that failed together spread over another quarter of the delay.
  const auto spread = delay * shard_of(key, 250) / 1000;
  context_.after(delay + spread, [=, this, generation = generation_] {
    const auto held = held_.find(key);
    if (generation != generation_ || held == held_.end() || held->second.failures != failed.number)
      return;
    held->second.is_released = true;
    loaded_[key] = held->second.mod_revision;
    step();
  });
}

void reminder_sender::read_again(const std::string& key) {
  if (retry_)
    retry_->first = std::min(retry_->first, key);
  else
    retry_.emplace(key, context_.now() + retry_delay);
}

} // namespace troupe::meshes
